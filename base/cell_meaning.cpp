#include "base/cell_meaning.hpp"

#include "base/ascii.hpp"
#include "base/csv_file.hpp"

#include <algorithm>
#include <array>

namespace troupe::base {

namespace {

/// The number of times that `text` repeats `sign`; 0 if it has anything else.
std::size_t repetitions_of(std::string_view sign, std::string_view text) {
  std::size_t count = 0;
  for (; text.starts_with(sign); ++count)
    text.remove_prefix(sign.size());
  return text.empty() ? count : 0;
}

/// A spreadsheet takes a secret such as `1234e5` for a number too, so the
/// exponent may be small.
bool is_rounded_secret(std::string_view text) {
  const auto exponent = text.find_first_not_of("0123456789.,");
  return exponent != 0 && exponent != text.npos
         && equal_ignoring_case(text.substr(exponent, 2), "e+")
         && text.find_first_not_of("0123456789", exponent + 2) == text.npos;
}

} // namespace

bool is_database_null(std::string_view text) {
  return text == "NULL" || text == "\\N";
}

bool is_placeholder(std::string_view text) {
  static constexpr std::string_view words[] = {
    "null", "\\n",       "(null)", "<null>", "[null]", "nil",  "none", "nan",
    "n/a",  "undefined", "无",     "無",     "空",     "暂无", "/"};
  static constexpr std::string_view signs[] = {"-", "–", "—", "－", "?", "？"};
  return std::any_of(
           std::begin(words), std::end(words),
           [text](auto word) { return equal_ignoring_case(text, word); })
         || std::any_of(std::begin(signs), std::end(signs), [text](auto sign) {
              return repetitions_of(sign, text) != 0;
            });
}

bool stands_for_secret(std::string_view text) {
  static constexpr std::string_view words[] = {
    "*",          "na",         "n.a.",     "tbd",      "redacted",
    "<redacted>", "[redacted]", "<hidden>", "[hidden]", "(hidden)"};
  // Consoles often show the ends of a secret around these.
  static constexpr std::string_view masks[] = {"***", "•••", "●●●", "＊＊＊"};
  static constexpr std::string_view signs[] = {"x", "X", "#", ".", "_"};
  return is_placeholder(text)
         || std::any_of(
           std::begin(words), std::end(words),
           [text](auto word) { return equal_ignoring_case(text, word); })
         || std::any_of(
           std::begin(masks), std::end(masks),
           [text](auto mask) { return text.find(mask) != text.npos; })
         || std::any_of(std::begin(signs), std::end(signs), [text](auto sign) {
              return repetitions_of(sign, text) >= 3;
            });
}

std::string_view without_blanks(std::string_view text) {
  constexpr std::array<std::string_view, 4> blanks{" ", "\t", "\xC2\xA0",
                                                   "\xE3\x80\x80"};
  for (auto size = text.npos; size != text.size();) {
    size = text.size();
    for (const auto blank : blanks) {
      if (text.starts_with(blank))
        text.remove_prefix(blank.size());
      if (text.ends_with(blank))
        text.remove_suffix(blank.size());
    }
  }
  return text;
}

std::string_view unmarked_cell(std::string_view cell) {
  if (cell.starts_with("=\"") && cell.find('"', 2) == cell.size() - 1)
    return cell.substr(2, cell.size() - 3);
  if (cell.size() > 1 && cell.front() == '`'
      && cell.find_first_not_of("0123456789", 1) == cell.npos)
    return cell.substr(1);
  return without_text_mark(cell);
}

secret_cell read_secret_cell(std::string_view cell, bool may_be_number) {
  // Some exports keep a number as text with a tab.
  cell = trimmed(cell, "\t");
  const auto text =
    cell.starts_with("''") ? cell.substr(1) : unmarked_cell(cell);
  if (stands_for_secret(text))
    return {.problem = "is a placeholder for a missing or hidden value; enter "
                       "the real one"};
  if (is_formula_error(text))
    return {.problem = "is a spreadsheet error; correct the cell's formula"};
  if (may_be_number && is_rounded_secret(text))
    return {.problem = "is a number that a spreadsheet has rounded; format the "
                       "column as text, and enter the value again"};
  if (text.size() == cell.size()
      && (text.starts_with('\'') || text.starts_with("‘")
          || text.starts_with("’")))
    return {.problem = "begins with an apostrophe, which may be a "
                       "spreadsheet's mark for text; remove it, or write '' if "
                       "the value begins with '"};
  return {.text = std::string{text}};
}

} // namespace troupe::base
