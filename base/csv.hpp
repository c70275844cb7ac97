#pragma once
// Tables as spreadsheets save them: RFC 4180, and what they make of it in
// countries with a decimal comma.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::base {

/// What stands between the cells of a row.
inline constexpr std::string_view csv_separators = ",;\t";

struct csv_cell {
  std::string text;    ///< without the quotes
  bool quoted = false; ///< so spaces at its ends are meant

  /// Without spaces that were typed around it.
  std::string trimmed() const;
};

/// One row without its line's end. A cell with a line's end in it is not read.
/// @returns none if a quote does not end, or does not end its cell.
std::optional<std::vector<csv_cell>> csv_row(std::string_view line,
                                             char separator);

} // namespace troupe::base
