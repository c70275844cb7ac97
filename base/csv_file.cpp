#include "base/csv_file.hpp"

#include "base/ascii.hpp"
#include "base/cell_meaning.hpp"

#include <algorithm>
#include <array>

namespace troupe::base {

namespace {

constexpr std::string_view csv_digits = "0123456789";

/// The bytes before the first line end outside of quotes, or `npos` if a quote
/// does not end.
std::size_t record_size(std::string_view text, char separator) {
  // It stays true after a closing quote, where another one continues the cell.
  bool may_quote = true;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto c = text[at];
    if (c == '\r' || c == '\n')
      return at;
    if (c != '"' || !may_quote) {
      may_quote = c == separator || (may_quote && c == ' ');
      continue;
    }
    at = text.find('"', at + 1);
    if (at == text.npos)
      return at;
  }
  return text.size();
}

std::size_t line_ends_in(std::string_view text) {
  std::size_t count = 0;
  for (std::size_t at = 0; at < text.size(); ++at)
    if (text[at] == '\n'
        || (text[at] == '\r' && text.substr(at + 1, 1) != "\n"))
      ++count;
  return count;
}

bool is_truth_value(std::string_view text) {
  return equal_ignoring_case(text, "true")
         || equal_ignoring_case(text, "false");
}

/// Spreadsheets keep a whole number of up to 11 digits as it is written.
bool changes_as_number(std::string_view text) {
  if (text.find_first_not_of(csv_digits) == text.npos)
    return text.size() > 11 || (text.size() > 1 && text.front() == '0');
  return text.find_first_of(csv_digits) < 2
         && text.find_first_not_of("0123456789.,:/-+eE%$() ") == text.npos;
}

bool needs_text_mark(std::string_view text) {
  // A text that looks marked gets another mark, so that it comes back whole.
  const bool looks_marked = text.starts_with('\'');
  text.remove_prefix(std::min(text.find_first_not_of("' "), text.size()));
  if (looks_marked && !text.empty()
      && text.find_first_not_of(csv_digits) == text.npos)
    return true;
  // The last four are the full-width forms, which Chinese spreadsheets accept.
  constexpr std::array<std::string_view, 11> formula_starts{
    "=", "+", "-", "@", "\t", "\r", "\n", "＝", "＋", "－", "＠"};
  return std::any_of(formula_starts.begin(), formula_starts.end(),
                     [&](auto start) { return text.starts_with(start); })
         || changes_as_number(text) || is_truth_value(text)
         || is_formula_error(text) || is_placeholder(text)
         || text.starts_with('`');
}

} // namespace

std::optional<csv_record> csv_reader::next() {
  while (!rest_.empty()) {
    csv_record record{line_};
    auto size = record_size(rest_.substr(0, record_bytes_max + 1), separator_);
    // An empty row of a spreadsheet has separators, and perhaps quotes.
    const bool is_empty =
      size <= record_bytes_max
      && rest_.substr(0, size).find_first_not_of(" \t,;\"") == rest_.npos;
    if (!is_empty && size <= record_bytes_max)
      record.cells = csv_row(rest_.substr(0, size), separator_);
    if (!is_empty && !record.cells)
      size = std::min(rest_.find_first_of("\r\n"), rest_.size());
    line_ += 1 + line_ends_in(rest_.substr(0, size));
    rest_.remove_prefix(size);
    if (rest_.starts_with('\r'))
      rest_.remove_prefix(1);
    if (rest_.starts_with('\n'))
      rest_.remove_prefix(1);
    if (!is_empty)
      return record;
  }
  return std::nullopt;
}

void append_text_cell(std::string& row, std::string_view text) {
  if (text.empty())
    return;
  row += needs_text_mark(text) ? "\"'" : "\"";
  for (const auto c : text)
    row.append(c == '"' ? 2 : 1, c);
  row += '"';
}

std::string_view without_text_mark(std::string_view cell) {
  return cell.starts_with('\'') && needs_text_mark(cell) ? cell.substr(1)
                                                         : cell;
}

bool has_lost_digits(std::string_view cell) {
  const auto exponent = cell.find("E+");
  return exponent != cell.npos && exponent != 0
         && cell.find_first_not_of("0123456789.,") == exponent
         && cell.size() == exponent + 4
         && cell.find_first_not_of(csv_digits, exponent + 2) == cell.npos
         && cell.substr(exponent + 2) >= "11";
}

bool is_formula_error(std::string_view cell) {
  constexpr std::array<std::string_view, 9> errors{
    "#N/A",  "#REF!",  "#VALUE!", "#DIV/0!", "#NAME?",
    "#NUM!", "#NULL!", "#SPILL!", "#ERROR!"};
  return std::find(errors.begin(), errors.end(), cell) != errors.end();
}

} // namespace troupe::base
