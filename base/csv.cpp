#include "base/csv.hpp"

#include "base/ascii.hpp"

#include <algorithm>

namespace troupe::base {

namespace {

void skip_spaces(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
}

/// Takes a cell whose first character is a quote off the front of `line`.
std::optional<csv_cell> quoted_cell(std::string_view& line) {
  csv_cell cell;
  cell.quoted = true;
  line.remove_prefix(1);
  for (;;) {
    const auto quote = line.find('"');
    if (quote == line.npos)
      return std::nullopt;
    cell.text += line.substr(0, quote);
    line.remove_prefix(quote + 1);
    if (!line.starts_with('"'))
      return cell;
    cell.text += '"';
    line.remove_prefix(1);
  }
}

} // namespace

std::string csv_cell::trimmed() const {
  return quoted ? text : std::string{base::trimmed(text, " ")};
}

std::optional<std::vector<csv_cell>> csv_row(std::string_view line,
                                             char separator) {
  std::vector<csv_cell> cells;
  for (;;) {
    auto rest = line;
    skip_spaces(rest);
    if (rest.starts_with('"')) {
      auto cell = quoted_cell(rest);
      skip_spaces(rest);
      if (!cell || (!rest.empty() && rest.front() != separator))
        return std::nullopt;
      cells.push_back(std::move(*cell));
      line = rest;
    } else {
      const auto end = std::min(line.find(separator), line.size());
      cells.push_back({std::string{line.substr(0, end)}, false});
      line.remove_prefix(end);
    }
    if (line.empty())
      return cells;
    line.remove_prefix(1);
  }
}

} // namespace troupe::base
