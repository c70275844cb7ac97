#pragma once
// Reads and writes whole CSV files, whose cells may have several lines.

#include "base/csv.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::base {

struct csv_record {
  std::size_t line = 0; ///< on which it begins, from 1
  /// Missing if a quote does not end its cell, or if the row is too long.
  std::optional<std::vector<csv_cell>> cells{};
};

/// Borrows its text. A copy goes on from the same row.
class csv_reader {
public:
  static constexpr std::size_t record_bytes_max = 65'536;

  csv_reader(std::string_view text, char separator)
    : rest_(text),
      separator_(separator) {}

  /// Returns the next row that is not empty. Lines end with LF, CRLF or CR. A
  /// malformed row takes one line, so that it does not hide the rows after it.
  std::optional<csv_record> next();

private:
  std::string_view rest_;
  char separator_;
  std::size_t line_ = 1;
};

/// Appends a cell in quotes. An apostrophe precedes a text that a spreadsheet
/// would run as a formula, or take for a number, a date, a truth value or an
/// error, and a text that an import would take for a placeholder or a mark.
void append_text_cell(std::string& row, std::string_view text);
/// Removes an apostrophe that `append_text_cell` has added, or one before
/// digits.
std::string_view without_text_mark(std::string_view cell);

/// Whether the cell is like `1.23457E+15`, which is what a spreadsheet leaves
/// of a long number.
bool has_lost_digits(std::string_view cell);
/// Whether the cell is like `#N/A`, which is what a spreadsheet saves for a
/// formula that has failed.
bool is_formula_error(std::string_view cell);

} // namespace troupe::base
