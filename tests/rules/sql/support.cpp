#include "tests/rules/sql/support.hpp"

#include "tests/support/paths.hpp"

#include <boost/test/unit_test.hpp>

#include <fstream>
#include <sstream>

namespace troupe::test {

namespace {

/// Removes `mark` and what follows from `line`, and returns what followed.
std::string cut_off(std::string& line, std::string_view mark) {
  const auto at = line.find(mark);
  if (at == std::string::npos)
    return "";
  auto rest = line.substr(at + mark.size());
  line.resize(at);
  return rest;
}

} // namespace

rules::sql::value sample_message::get(std::string_view name,
                                      rules::sql::arena& memory) const {
  using rules::sql::value;
  if (const auto changed = changes.find(name); !changed.is_undefined())
    return changed;
  if (name == "pub_props")
    return make_map(memory, {{"User-Property",
                              make_map(memory, {{"fw", value::text("2.1")}})}});
  const rules::sql::member plain[] = {
    {"topic", value::text("bank/bj/o7/atm-3/state")},
    {"clientid", value::text("atm-3")},
    {"qos", value::integer(1)},
    {"timestamp", value::integer(1'700'000'000'123)},
    {"payload", value::text(payload)},
  };
  return value::map(plain).find(name);
}

std::span<const std::string_view> sample_message::names() const {
  static constexpr std::string_view selected[] = {"clientid", "payload"};
  return selected;
}

std::string rule_fixture::answer(const std::string& statement) {
  try {
    const auto rule = rules::sql::statement::parse(statement);
    rules::sql::arena memory;
    std::vector<rules::sql::value> outputs(1);
    const auto result = rule.evaluate(message, world, memory, outputs);
    BOOST_REQUIRE(outputs.empty()
                  == (result.verdict != rules::sql::verdict::passed));
    if (result.verdict == rules::sql::verdict::passed)
      return to_json(rule.is_foreach() ? rules::sql::value::array(outputs)
                                       : outputs.front());
    if (result.verdict == rules::sql::verdict::no_result)
      return "none";
    if (result.verdict == rules::sql::verdict::postponed)
      return "postponed";
    return (result.verdict == rules::sql::verdict::failed ? "failed: "
                                                          : "exceeded: ")
           + result.reason;
  } catch (const rules::sql::syntax_error& mistake) {
    return std::string{"refused: "} + mistake.what();
  }
}

std::string rule_fixture::value_of(const std::string& expression) {
  constexpr std::string_view start = R"({"r":)";
  const auto whole = answer("SELECT " + expression + " AS r FROM t");
  return whole.starts_with(start)
           ? whole.substr(start.size(), whole.size() - start.size() - 1)
           : whole;
}

void rule_fixture::check_table(
  const std::string& name,
  std::string (rule_fixture::*ask)(const std::string&)) {
  std::istringstream lines{read_source("tests/rules/sql/tables/" + name)};
  rules::sql::arena memory;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with('#'))
      continue;
    const auto expected = cut_off(line, " ==> ");
    const auto changes = cut_off(line, " <== ");
    message.changes =
      parse_json(changes.empty() ? "{}" : changes, memory).value();
    BOOST_TEST_INFO_SCOPE(line);
    check_answer((this->*ask)(line), expected);
  }
  message.changes = {};
}

void check_answer(const std::string& actual, const std::string& expected) {
  bool fits = actual == expected;
  for (const std::string_view end : {"refused: ", "failed: ", "exceeded: "})
    if (expected.starts_with(end) && actual.starts_with(end))
      fits = actual.find(expected.substr(end.size())) != std::string::npos;
  BOOST_CHECK_MESSAGE(fits, actual.substr(0, 500)
                              << " instead of " << expected);
}

std::string read_source(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream{source_path(path)}.rdbuf();
  BOOST_REQUIRE_MESSAGE(!text.str().empty(), path << " cannot be read");
  return text.str();
}

std::string repeated(std::string_view text, std::size_t times) {
  std::string result;
  while (times-- > 0)
    result += text;
  return result;
}

} // namespace troupe::test
