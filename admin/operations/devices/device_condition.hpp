#pragma once
// Evaluates the `where` of a search for one device after another.

#include "base/result.hpp"
#include "devices/device.hpp"
#include "devices/shadow.hpp"
#include "rules/sql/statement.hpp"

#include <string_view>
#include <vector>

namespace troupe::actors {
class device_catalog;
} // namespace troupe::actors

namespace troupe::admin {

/// Also checks the columns; see `check_device_columns`.
base::result<rules::sql::statement>
parse_device_condition(std::string_view text);
/// False only if the condition cannot read a shadow.
bool may_read_shadow(std::string_view condition);

/// Borrows its arguments. It belongs to one thread.
class device_condition {
public:
  device_condition(const rules::sql::statement& condition,
                   const actors::device_catalog& catalog, bool sees_shadows);

  /// A value of the wrong type is no match. It is an error if the condition
  /// names a forbidden column, or exceeds the limits of a rule.
  /// @param shadow  the classic one; null: there is none.
  base::result<bool> matches(const devices::device& subject,
                             const devices::shadow* shadow);

private:
  /// Viewers and tenants search too, so it hides the broker's environment.
  class search_context final : public rules::sql::system_context {
  public:
    std::optional<std::string> getenv(const std::string&) override {
      return std::nullopt;
    }
    rules::sql::key_value_store& store() override { return no_store_; }

  private:
    rules::sql::key_value_store no_store_{0};
  };

  const rules::sql::statement& condition_;
  const actors::device_catalog& catalog_;
  bool is_forbidden_ = false;
  search_context context_;
  rules::sql::arena memory_{std::size_t{4} << 20};
  std::vector<rules::sql::value> outputs_;
};

} // namespace troupe::admin
