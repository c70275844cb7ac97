#pragma once
// What people, spreadsheets and databases mean by the text of a table's cell.

#include <string>
#include <string_view>

namespace troupe::base {

/// Whether the text is `NULL` or `\N`, as databases export a missing value.
bool is_database_null(std::string_view text);
/// Whether the text is like `NULL`, `N/A` or `-`, and so stands for no value.
bool is_placeholder(std::string_view text);
/// Whether the text is a placeholder, or hides a secret as `******` does.
/// Anybody could guess such a password.
bool stands_for_secret(std::string_view text);

/// Also removes no-break and ideographic spaces, which pasted text has.
std::string_view without_blanks(std::string_view text);

/// Removes what makes a spreadsheet keep a cell as text: the formula around
/// `="007"`, or the apostrophe or backquote before `007`.
std::string_view unmarked_cell(std::string_view cell);

struct secret_cell {
  std::string text{};
  /// If it is not empty, the cell has no usable secret. It continues a sentence
  /// that begins with "the secret", and does not repeat the cell.
  std::string_view problem{};
};
/// Reads a password. Two apostrophes at the beginning stand for one.
/// @param may_be_number  false if the cell is known to be text.
secret_cell read_secret_cell(std::string_view cell, bool may_be_number = true);

} // namespace troupe::base
