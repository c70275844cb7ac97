// One check of a schema validation, with limits that suit a reactor.
#pragma once

#include "rules/sql/statement.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace troupe::rules::sql {

struct check_failure {
  std::string reason;    ///< It never quotes the message.
  std::string detail{};  ///< The error of the SQL, which may quote the message.
  bool is_judged = true; ///< If false, the message may well be valid.
};

/// Immutable and thread-safe. It never waits, and owns the schemas that it
/// uses.
class message_check {
public:
  /// The work of one check, as `budget::spend` counts it. More fails the
  /// message.
  static constexpr std::size_t steps_max = 8'000'000;
  using schemas_by_name =
    std::map<std::string, std::shared_ptr<const schema>, std::less<>>;

  /// The column `payload` has to decode.
  /// @param message_type  must be one that `schema::wrong_with` accepts.
  message_check(std::shared_ptr<const schema> by, std::string message_type)
    : schema_(std::move(by)),
      message_type_(std::move(message_type)) {}
  /// The statement has to select a row.
  /// @param query  comes from `statement::parse_check`.
  message_check(statement query, schemas_by_name used)
    : query_(std::move(query)),
      used_(std::move(used)) {}

  /// @returns std::nullopt if the message passes.
  std::optional<check_failure> run(const columns& input) const;

private:
  std::optional<check_failure> decode(const columns& input,
                                      arena& memory) const;
  std::optional<check_failure> select(const columns& input,
                                      arena& memory) const;

  std::shared_ptr<const schema> schema_; ///< null if there is a query
  std::string message_type_;
  std::optional<statement> query_;
  schemas_by_name used_;
};

} // namespace troupe::rules::sql
