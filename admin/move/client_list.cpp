#include "admin/move/client_list.hpp"

#include "admin/move/move_operations.hpp"
#include "admin/operations/errors.hpp"
#include "base/ascii.hpp"
#include "base/cell_meaning.hpp"
#include "base/csv_file.hpp"

#include <algorithm>
#include <unordered_map>

namespace troupe::admin::move {

namespace {
namespace list_rows {

constexpr std::size_t no_column = ~std::size_t{0};

struct columns {
  std::size_t id = no_column;
  std::size_t branch = no_column;
};

base::error wrong_line(const base::csv_record& row, const std::string& what) {
  return ops::invalid("line " + std::to_string(row.line) + ": " + what);
}

std::string quoted_cell(std::string_view text) {
  return ops::in_quotes(server::shortened(text, 100));
}

/// `Client ID` becomes `clientid`.
std::string title_of(const base::csv_cell& cell) {
  auto title = base::lower_case(base::without_blanks(cell.text));
  std::erase_if(title, [](char c) { return c == ' ' || c == '_' || c == '-'; });
  return title;
}

/// Returns a reader whose next row is the header, which may follow a title.
base::csv_reader reader_of(std::string_view text) {
  for (const char separator : base::csv_separators) {
    base::csv_reader reader{text, separator};
    for (int rows = 0; rows < 10; ++rows) {
      const auto before = reader;
      if (const auto row = reader.next();
          row && row->cells
          && std::ranges::count(*row->cells, "clientid", title_of) != 0)
        return before;
    }
  }
  return {text, ','};
}

/// Whether the first row is a client ID, and so the list has no header.
bool is_bare_id(const base::csv_record& first) {
  if (!first.cells || first.cells->size() != 1)
    return false;
  const auto title = title_of(first.cells->front());
  return title != "clientid" && title != "branch";
}

base::result<columns> read_header(const base::csv_record& header) {
  columns found;
  for (std::size_t i = 0; header.cells && i < header.cells->size(); ++i) {
    const auto& given = (*header.cells)[i].text;
    const auto title = title_of((*header.cells)[i]);
    auto* column = title == "clientid" ? &found.id
                   : title == "branch" ? &found.branch
                                       : nullptr;
    if (column != nullptr && *column == no_column)
      *column = i;
    else if (!title.empty())
      return wrong_line(header, "the column " + quoted_cell(given)
                                  + " is unknown or repeated; the header must "
                                    "be clientid, or clientid,branch");
  }
  if (found.id == no_column)
    return wrong_line(header, "the header has no column clientid");
  return found;
}

/// @returns why the cell cannot be what its author meant; mostly nothing.
std::string_view defect_of(const base::csv_cell& cell, std::string_view text) {
  if (base::has_lost_digits(text) || base::is_formula_error(text)
      || (!cell.quoted && base::is_database_null(text)))
    return "is what a spreadsheet or a database has left of a value; save the "
           "column as text";
  const auto is_control = [](unsigned char c) { return c < ' '; };
  return std::ranges::any_of(text, is_control) ? "has a control character" : "";
}

} // namespace list_rows
} // namespace

base::result<client_list> read_client_list(std::string_view text,
                                           const std::string& default_branch) {
  using namespace list_rows;
  auto reader = reader_of(text);
  const auto start = reader;
  const auto first = reader.next().value_or(base::csv_record{1});
  if (is_bare_id(first))
    reader = start;
  const auto at =
    is_bare_id(first) ? base::result<columns>{columns{0}} : read_header(first);
  if (!at)
    return at.error();
  client_list list;
  std::unordered_map<std::string, const std::string*> branch_of;
  while (const auto row = reader.next()) {
    if (!row->cells)
      return wrong_line(*row, "a quote does not end, or the row is too long");
    std::string id;
    std::string branch;
    for (std::size_t i = 0; i < row->cells->size(); ++i) {
      const auto& cell = (*row->cells)[i];
      const std::string value{
        base::unmarked_cell(cell.quoted ? std::string_view{cell.text}
                                        : base::without_blanks(cell.text))};
      if (const auto defect = defect_of(cell, value); !defect.empty())
        return wrong_line(*row, quoted_cell(value) + ' ' + std::string{defect});
      if (i == at->id || i == at->branch)
        (i == at->id ? id : branch) = value;
      else if (!value.empty())
        return wrong_line(*row, quoted_cell(value) + " is in no column");
    }
    if (id.empty() && branch.empty())
      continue;
    if (at->branch == no_column)
      branch = default_branch;
    if (id.empty() || branch.empty() || branch.size() > 128)
      return wrong_line(*row, "it needs a client ID, and a branch of 1 to 128 "
                              "bytes");
    auto& [name, ids] = *list.try_emplace(branch).first;
    if (const auto known = branch_of.try_emplace(id, &name); known.second)
      ids.push_back(id);
    else if (*known.first->second != name)
      return wrong_line(*row, quoted_cell(id) + " is in two branches");
    if (list.size() > ops::move_branches_max)
      return wrong_line(*row, "the list has more than "
                                + std::to_string(ops::move_branches_max)
                                + " branches");
  }
  if (list.empty())
    return ops::invalid("the list has no clients");
  return list;
}

} // namespace troupe::admin::move
