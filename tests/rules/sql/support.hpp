// A message, a context without surprises, and tables of what rules answer.
#pragma once

#include "rules/sql/json.hpp"
#include "rules/sql/statement.hpp"

namespace troupe::test {

/// Also its processor time stands still, unless it is given a `tick`.
class fixed_context final : public rules::sql::context {
public:
  std::chrono::system_clock::time_point now() override {
    return std::chrono::system_clock::time_point{
      std::chrono::nanoseconds{1'700'000'000'123'456'789}};
  }
  std::chrono::seconds local_offset(std::chrono::sys_seconds) override {
    return std::chrono::hours{8};
  }
  std::chrono::nanoseconds processor_time() override { return used_ += tick; }
  std::uint64_t random() override { return UINT64_MAX; }
  std::optional<std::string> getenv(const std::string& name) override {
    return name == "EMQXVAR_SITE" ? std::optional{"north"} : std::nullopt;
  }
  rules::sql::key_value_store& store() override { return store_; }
  const rules::sql::schema_store* schemas() override { return registry; }

  std::chrono::milliseconds tick{0};
  const rules::sql::schema_store* registry = nullptr;

private:
  std::chrono::nanoseconds used_{0};
  rules::sql::key_value_store store_{4096};
};

/// The state of a cash machine. `*` selects only `clientid` and `payload`.
class sample_message final : public rules::sql::columns {
public:
  rules::sql::value get(std::string_view name,
                        rules::sql::arena& memory) const override;
  std::span<const std::string_view> names() const override;

  std::string payload =
    R"({"temp":31.5,"code":"12","door":null,"ok":true,"site":"bj",)"
    R"("pos":[39.9,116.4],"cells":[{"id":1,"v":3.3},{"id":2,"v":2.9}],)"
    R"("ts":1700000000,"cash-box":{"level":7},"end":5,"inner":"{\"x\":4}"})";
  rules::sql::value changes; ///< a map of columns that differ
};

struct rule_fixture {
  /// The output as JSON (an array for FOREACH), "none", "postponed", or the
  /// reason behind "refused: ", "failed: " or "exceeded: ".
  std::string answer(const std::string& statement);
  /// Likewise, with the value of the expression as the output.
  std::string value_of(const std::string& expression);

  /// Each line of tables/`name` is `QUESTION ==> ANSWER`, or with a JSON object
  /// of other columns `QUESTION <== CHANGES ==> ANSWER`.
  void check_table(const std::string& name,
                   std::string (rule_fixture::*ask)(const std::string&));

  sample_message message;
  fixed_context world;
};

/// Of a reason, `expected` needs to have only a part.
void check_answer(const std::string& actual, const std::string& expected);

/// @param path  from the root of the repository.
std::string read_source(const std::string& path);

std::string repeated(std::string_view text, std::size_t times);

} // namespace troupe::test
