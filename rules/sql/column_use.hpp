// Where a condition names columns, for callers that know all columns.
#pragma once

#include "rules/sql/value.hpp"

#include <string_view>
#include <vector>

namespace troupe::rules::sql {

/// One place at which a column is named. It borrows from its statement.
struct column_use {
  std::string_view name;
  bool has_path = false;   ///< It is followed by a key or an index.
  bool is_negated = false; ///< It is within the operand of a NOT.
  /// The constants that it is directly compared with.
  std::vector<value> constants{};
  /// The comparison is `=`, `!=`, `IN`, `NOT IN` or a simple `CASE`.
  bool tests_equality = false;
};

struct expression;

/// Also finds those that an evaluation would skip, such as behind `AND`.
void add_column_uses(const expression& root, std::vector<column_use>& to);

} // namespace troupe::rules::sql
