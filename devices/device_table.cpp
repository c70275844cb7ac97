#include "devices/device_table.hpp"

#include "base/ascii.hpp"
#include "base/cell_meaning.hpp"
#include "base/tenant_name.hpp"
#include "base/time_text.hpp"
#include "devices/catalog.hpp"
#include "devices/credentials.hpp"
#include "devices/events.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace troupe::devices {

namespace {

struct column_title {
  std::string_view title; ///< as `comparable_title` returns it
  table_column column;
  bool is_foreign = false;
};
constexpr column_title column_titles[] = {
  {"name", table_column::name},
  {"device_name", table_column::name},
  {"名称", table_column::name},
  {"设备名称", table_column::name},
  {"kind", table_column::kind},
  {"类型", table_column::kind},
  {"设备类型", table_column::kind},
  {"group", table_column::group},
  {"分组", table_column::group},
  {"namespace", table_column::tenant},
  {"secret", table_column::secret},
  {"密钥", table_column::secret},
  {"certificate", table_column::certificate},
  {"enabled", table_column::enabled},
  {"gateway", table_column::gateway},
  {"status", table_column::status},
  {"devicename", table_column::name, true},
  {"productkey", table_column::kind, true},
  {"product_key", table_column::kind, true},
  {"devicesecret", table_column::secret, true},
  {"device_secret", table_column::secret, true},
  {"设备密钥", table_column::secret, true},
  {"启用", table_column::enabled, true},
  {"启用状态", table_column::enabled, true},
  {"状态", table_column::status, true},
  {"设备状态", table_column::status, true},
  {"connected_at", table_column::presence},
  {"disconnected_at", table_column::presence},
  {"", table_column::untitled}};

using base::without_blanks;

/// `Device Name` becomes `device_name`.
std::string comparable_title(std::string_view text) {
  auto title = base::lower_case(without_blanks(text));
  std::ranges::replace(title, ' ', '_');
  return title;
}

bool is_one_of_words(std::string_view word,
                     std::initializer_list<std::string_view> all) {
  return std::find(all.begin(), all.end(), word) != all.end();
}

/// Whether the device is enabled, if the cell says so in words.
std::optional<bool> state_of_cell(std::string_view cell) {
  const auto word = comparable_title(cell);
  if (is_one_of_words(word, {"enabled", "enable", "启用", "已启用"}))
    return true;
  if (is_one_of_words(
        word, {"disabled", "disable", "禁用", "已禁用", "停用", "已停用"}))
    return false;
  return std::nullopt;
}

/// Whether the cell says only how the device is connected.
bool is_presence_cell(std::string_view cell) {
  return is_one_of_words(comparable_title(cell),
                         {"", "never", "online", "offline", "missing", "active",
                          "unactive", "在线", "离线", "未激活", "正常"});
}

/// @returns the problem, or an empty text.
std::string take_enabled(std::optional<bool> enabled, table_row& row) {
  if (enabled && row.enabled && *enabled != *row.enabled)
    return "the columns enabled and status contradict each other; correct one";
  if (enabled)
    row.enabled = enabled;
  return {};
}

std::optional<bool> truth_of_cell(std::string_view cell) {
  const auto word = comparable_title(cell);
  if (word == "true" || word == "yes" || word == "1" || word == "是")
    return true;
  if (word == "false" || word == "no" || word == "0" || word == "否")
    return false;
  return state_of_cell(cell);
}

/// `east / outlet-17` becomes `east/outlet-17`.
std::string path_of_cell(std::string_view cell) {
  std::string path;
  for (const auto name : names_in_path(cell))
    path.append(without_blanks(name)).append(1, '/');
  path.pop_back();
  return path;
}

bool has_line_break(std::string_view cell) {
  return cell.find_first_of("\r\n") != cell.npos;
}

/// Whether a cell has swallowed the following ones, through a wrong separator
/// or a stray quote. They may have a secret, so no message may quote the cell.
bool has_swallowed_cells(table_column column, std::string_view cell,
                         bool is_row_short) {
  const bool has_separator =
    cell.find_first_of(base::csv_separators) != cell.npos;
  const bool has_control = cell.find_first_of("\t\r\n") != cell.npos;
  switch (column) {
  case table_column::kind:
  case table_column::tenant:
  case table_column::certificate:
  case table_column::enabled:
  case table_column::gateway:
  case table_column::status:
    return has_control || has_separator;
  case table_column::group: // Its name may have a comma or a semicolon.
    return has_control || (has_separator && is_row_short);
  case table_column::secret:
    return has_line_break(cell);
  default:
    return false;
  }
}

base::error invalid_table(std::string message) {
  return {base::error_kind::invalid, std::move(message)};
}

} // namespace

void table_row::apply_to(device_settings& settings) const {
  if (!kind.empty())
    settings.kind = kind;
  settings.enabled = enabled.value_or(settings.enabled);
  if (gateway)
    settings.gateway = *gateway;
  for (const auto& [key, value] : attributes)
    if (!value.empty())
      settings.attributes.insert_or_assign(key, value);
    // An export shows an empty value like a missing one, so that value stays.
    else if (const auto found = settings.attributes.find(key);
             found != settings.attributes.end() && !found->second.empty())
      settings.attributes.erase(found);
}

std::size_t table_row::bytes() const noexcept {
  auto total = sizeof(table_row) + name.size() + kind.size() + group.size()
               + tenant.size() + secret.size()
               + (fingerprint ? fingerprint->size() : 0)
               + (gateway ? gateway->size() : 0);
  for (const auto& attribute : attributes)
    total +=
      sizeof attribute + attribute.first.size() + attribute.second.size();
  return total;
}

// ---- the header ------------------------------------------------------------

device_table::heading device_table::heading_of(const base::csv_cell& cell) {
  const auto text = cell.trimmed();
  const auto title = comparable_title(text);
  if (title.starts_with("attr.") || title.starts_with("attributes."))
    return {table_column::attribute, text.substr(text.find('.') + 1)};
  for (const auto& known : column_titles)
    if (known.title == title)
      return {known.column, known.is_foreign ? text : title, known.is_foreign};
  return {table_column::unknown, text};
}

/// A column with a foreign title is ignored beside one with Troupe's title.
void device_table::prefer_own_titles(std::vector<heading>& headings) {
  std::set<table_column> own;
  for (const auto& one : headings)
    if (!one.is_foreign)
      own.insert(one.column);
  for (auto& one : headings)
    if (one.is_foreign && own.contains(one.column))
      one.column = table_column::unknown;
}

/// A header has `name` and another known column, so that a title that only
/// says "Name" is not mistaken for it.
bool device_table::is_header(const std::vector<heading>& headings) {
  const auto is_name = [](const heading& one) {
    return one.column == table_column::name;
  };
  const auto is_known = [](const heading& one) {
    return one.column != table_column::unknown
           && one.column != table_column::untitled;
  };
  return std::any_of(headings.begin(), headings.end(), is_name)
         && std::count_if(headings.begin(), headings.end(), is_known) >= 2;
}

base::result<void> device_table::check_header(std::size_t line) const {
  std::set<std::pair<table_column, std::string_view>> seen;
  const auto refusal = [line](const std::string& problem) {
    return invalid_table("line " + std::to_string(line) + ": " + problem);
  };
  std::size_t attribute_columns = 0;
  for (const auto& one : headings_) {
    if (one.column > table_column::attribute)
      continue;
    const auto key = one.column == table_column::attribute
                       ? std::string_view{one.title}
                       : std::string_view{};
    if (!seen.emplace(one.column, key).second)
      return refusal("the column " + quoted_value(one.title)
                     + " appears twice; remove one of them");
    if (one.column != table_column::attribute)
      continue;
    if (const auto valid =
          check_attributes(text_map{{one.title, std::string{}}});
        !valid)
      return refusal(valid.error().message);
    if (++attribute_columns > attribute_columns_max)
      return refusal("the header has more than "
                     + std::to_string(attribute_columns_max)
                     + " attribute columns; remove some, or split the file");
  }
  return {};
}

base::result<device_table> device_table::open(std::string_view text) {
  std::vector<base::csv_reader> readers;
  readers.reserve(base::csv_separators.size());
  for (const auto separator : base::csv_separators)
    readers.emplace_back(text, separator);
  for (std::size_t row = 0; row < title_rows_max; ++row)
    for (auto& reader : readers) {
      const auto record = reader.next();
      if (!record || !record->cells)
        continue;
      std::vector<heading> headings;
      headings.reserve(record->cells->size());
      for (const auto& cell : *record->cells)
        headings.push_back(heading_of(cell));
      prefer_own_titles(headings);
      if (!is_header(headings))
        continue;
      device_table table{reader, std::move(headings)};
      if (const auto valid = table.check_header(record->line); !valid)
        return valid.error();
      return table;
    }
  return invalid_table(
    "the file has no header such as name,kind,group,secret within its first "
    + std::to_string(title_rows_max)
    + " rows; add one, with commas, semicolons or tabs between the columns");
}

std::vector<std::string> device_table::unknown_columns() const {
  std::vector<std::string> titles;
  for (const auto& one : headings_)
    if (one.column == table_column::unknown)
      titles.push_back(one.title);
  return titles;
}

bool device_table::is_export() const {
  return std::any_of(
    headings_.begin(), headings_.end(),
    [](const heading& one) { return one.column == table_column::presence; });
}

// ---- rows ------------------------------------------------------------------

std::string device_table::take_cell(const heading& title,
                                    const base::csv_cell& cell,
                                    table_row& row) const {
  const auto plain = without_blanks(cell.text);
  // Only in a secret and in an attribute can quotes make spaces count.
  const auto exact = cell.quoted ? std::string_view{cell.text} : plain;
  const auto word = base::unmarked_cell(plain);
  const bool is_null = !cell.quoted && base::is_database_null(plain);
  switch (title.column) {
  case table_column::name:
    row.name = word;
    break;
  case table_column::kind:
    row.kind = word;
    break;
  case table_column::group:
    row.group = path_of_cell(word);
    break;
  case table_column::tenant:
    row.tenant = word;
    break;
  case table_column::secret: {
    auto secret = base::read_secret_cell(exact);
    row.secret = std::move(secret.text);
    return secret.problem.empty() ? std::string{}
                                  : "the secret " + std::string{secret.problem};
  }
  case table_column::certificate:
    if (comparable_title(word) == "any")
      row.fingerprint.emplace();
    else if (!word.empty() && !is_null)
      row.fingerprint.emplace(word);
    break;
  case table_column::enabled:
    if (!word.empty() && !truth_of_cell(word))
      return "enabled has to be true or false, not " + quoted_value(word);
    return take_enabled(truth_of_cell(word), row);
  case table_column::status:
    if (!state_of_cell(word) && !is_presence_cell(word))
      return "the status " + quoted_value(word)
             + " is unknown; write enabled or disabled, or remove the column";
    return take_enabled(state_of_cell(word), row);
  case table_column::gateway:
    row.gateway.emplace(is_null ? std::string_view{} : word);
    break;
  case table_column::attribute:
    row.attributes.emplace_back(
      title.title, is_null ? std::string_view{} : base::unmarked_cell(exact));
    break;
  case table_column::untitled:
    if (!plain.empty())
      return "the row has a value in a column without a title; put quotes "
             "around a value that contains the separator";
    break;
  case table_column::presence:
  case table_column::unknown:
    return {};
  }
  // The exports of 0.7 quote a name such as `None`, but do not mark it.
  if ((title.column == table_column::name
       || title.column == table_column::group)
      && base::is_placeholder(plain) && !(cell.quoted && is_export()))
    return "the column " + quoted_value(title.title) + " has the placeholder "
           + quoted_value(plain)
           + "; correct it, or put an apostrophe before it if it is a name";
  if (base::has_lost_digits(plain))
    return "a spreadsheet has rounded the number in the column "
           + quoted_value(title.title)
           + "; format the column as text, and enter the value again";
  if (base::is_formula_error(plain))
    return "the column " + quoted_value(title.title)
           + " has the spreadsheet error " + std::string{plain}
           + "; correct the cell's formula";
  return {};
}

std::optional<table_row> device_table::next() {
  const auto record = reader_.next();
  if (!record)
    return std::nullopt;
  table_row row{.line = record->line};
  if (!record->cells) {
    row.problem = "a quote does not end its cell, or the row has more than "
                  "64 KB; double each quote within a quoted cell";
    return row;
  }
  const heading untitled;
  for (std::size_t i = 0; i < record->cells->size(); ++i) {
    const auto& title = i < headings_.size() ? headings_[i] : untitled;
    const auto& cell = (*record->cells)[i];
    auto problem = take_cell(title, cell, row);
    row.spans_lines = row.spans_lines || has_line_break(cell.text);
    if (has_swallowed_cells(title.column, without_blanks(cell.text),
                            !cell.quoted
                              && record->cells->size() < headings_.size()))
      problem = "the column " + quoted_value(title.title)
                + " has a separator or a line break; use the header's "
                  "separator, and check the quotes";
    if (row.problem.empty())
      row.problem = std::move(problem);
  }
  if (row.problem.empty() && row.name.empty())
    row.problem = "the name is missing";
  return row;
}

// ---- export ----------------------------------------------------------------

std::string table_header(const std::vector<std::string>& attributes) {
  std::string header = "\xEF\xBB\xBF"
                       "name,kind,group,secret,enabled,gateway,namespace,"
                       "status,connected_at,disconnected_at";
  for (const auto& key : attributes) {
    header += ',';
    base::append_text_cell(header, "attr." + key);
  }
  return header + "\r\n";
}

void append_table_row(std::string& table, const device& subject,
                      std::string_view group_path,
                      const std::vector<std::string>& attributes,
                      bool names_office) {
  const auto add = [&table](std::string_view text) {
    table += ',';
    base::append_text_cell(table, text);
  };
  const auto add_time = [&add](std::int64_t ms) {
    add(ms == 0 ? std::string{} : base::print_time(ms));
  };
  const auto& settings = subject.settings;
  base::append_text_cell(table, subject.name);
  add(settings.kind);
  add(group_path);
  table += settings.enabled ? ",,true" : ",,false";
  add(settings.gateway);
  add(names_office && settings.tenant.empty()
        ? base::head_office
        : std::string_view{settings.tenant});
  add(subject.presence.missing ? std::string_view{"missing"}
                               : name_of(subject.presence.status));
  add_time(subject.presence.connected_at_ms);
  add_time(subject.presence.disconnected_at_ms);
  for (const auto& key : attributes) {
    const auto found = settings.attributes.find(key);
    add(found == settings.attributes.end() ? std::string_view{}
                                           : std::string_view{found->second});
  }
  table += "\r\n";
}

} // namespace troupe::devices
