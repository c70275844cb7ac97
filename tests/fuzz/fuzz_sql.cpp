// Any statement, template and payload: the first line, the second, the rest.

#include "base/utf8.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/path.hpp"
#include "rules/sql/statement.hpp"
#include "rules/sql/text_template.hpp"

#include <cstdlib>
#include <iostream>

namespace {

using namespace troupe::rules::sql;

/// Stops the fuzzer unless the property named holds.
void require(bool holds, std::string_view property) {
  if (holds)
    return;
  std::cerr << property << "\n";
  std::abort();
}

std::string_view take_line(std::string_view& rest) {
  const auto line = rest.substr(0, rest.find('\n'));
  rest.remove_prefix(std::min(rest.size(), line.size() + 1));
  return line;
}

void run_rule(std::string_view input) {
  const auto rule = statement::parse(take_line(input));
  const auto shape = text_template::parse(take_line(input));
  const member message[] = {{"payload", value::text(input)},
                            {"topic", value::text("a/b")},
                            {"qos", value::integer(1)}};
  system_context world;
  arena memory{std::size_t{1} << 20};
  require(follow_in_json(input, {}, memory).has_value()
            == parse_json(input, memory).has_value(),
          "both readers agree on what is JSON");
  std::vector<value> outputs;
  const auto result =
    rule.evaluate(map_columns{value::map(message)}, world, memory, outputs);
  require(outputs.empty() == (result.verdict != verdict::passed),
          "a rule passes if it has outputs");
  require(troupe::base::is_utf8(result.reason), "reasons are UTF-8");
  for (const auto output : outputs) {
    require(parse_json(to_json(output), memory).has_value(),
            "outputs are JSON");
    shape.render(output, memory);
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data,
                                      std::size_t size) {
  try {
    run_rule({reinterpret_cast<const char*>(data), size});
  } catch (const syntax_error& mistake) {
    require(troupe::base::is_utf8(mistake.what()),
            "mistakes are told in UTF-8");
  } catch (const malformed_json& refusal) {
    require(*refusal.what() == '$', "the refusal names its placeholder");
  } catch (const arena_full&) {
    // Templates and `parse_json` may say so.
  }
  return 0;
}
