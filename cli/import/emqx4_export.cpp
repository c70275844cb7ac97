#include "cli/import/emqx4_export.hpp"

#include "auth/backends/login_fields.hpp"
#include "auth/user_table.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <stdexcept>

namespace troupe::cli {

namespace {

boost::json::value parse_exported(std::string_view text) {
  boost::json::error_code error;
  boost::json::parse_options options;
  options.allow_invalid_utf8 = true; // Early releases write salts as they are.
  return boost::json::parse(text, error, {}, options);
}

/// Cuts a JSON object into an outline and the further rows of its long tables.
class export_splitter {
public:
  using row_handler =
    std::function<void(std::string_view table, std::string_view row)>;

  explicit export_splitter(row_handler on_row) : on_row_(std::move(on_row)) {}

  /// @returns the outline, or nullopt unless the file has a complete object.
  std::optional<std::string> run(const std::string& file) {
    std::ifstream in{file, std::ios::binary};
    for (std::istreambuf_iterator<char> at{in}, end; at != end; ++at) {
      if (outline_.empty()
          && std::string_view{"\xEF\xBB\xBF \t\r\n"}.find(*at)
               != std::string_view::npos)
        continue;
      if (outline_.empty() && *at != '{')
        return std::nullopt;
      take(*at);
    }
    return depth_ == 0 ? std::optional{std::move(outline_)} : std::nullopt;
  }

private:
  void take(char c) {
    if (in_string_) {
      in_string_ = is_escaped_ || c != '"';
      is_escaped_ = !is_escaped_ && c == '\\';
      if (in_string_ && depth_ == 1)
        table_ += c;
    } else if (depth_ == 2 && (c == ',' || c == ']')) {
      if (in_row_)
        on_row_(table_, row_);
      row_.clear();
      in_row_ =
        c == ',' && (table_.starts_with("auth_") || table_ == "acl_mnesia");
      depth_ -= c == ']' ? 1 : 0;
      if (in_row_)
        return;
    } else {
      in_string_ = c == '"';
      if (in_string_ && depth_ == 1)
        table_.clear();
      depth_ += c == '{' || c == '[' ? 1 : c == '}' || c == ']' ? -1 : 0;
    }
    (in_row_ ? row_ : outline_) += c;
  }

  row_handler on_row_;
  std::string outline_;
  std::string table_; ///< the last string of the outermost object
  std::string row_;
  std::int64_t depth_ = 0;
  bool in_string_ = false;
  bool is_escaped_ = false;
  bool in_row_ = false; ///< in one that the outline lacks
};

} // namespace

std::optional<std::string> abridged_emqx4_export(const std::string& file) {
  std::error_code error;
  if (const auto size = std::filesystem::file_size(file, error);
      error || size < 1'000'000 || size > auth::user_limits{}.file_bytes)
    return std::nullopt;
  auto outline = export_splitter{[](auto, auto) {}}.run(file);
  return outline && is_emqx4_export(*outline) ? outline : std::nullopt;
}

bool is_emqx4_export(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n"), text.size()));
  return text.starts_with('{') && text.find("\"blacklist\"") != text.npos
         && text.find("\"apps\"") != text.npos;
}

emqx4_export::emqx4_export(const import_file* from) {
  if (from == nullptr)
    return;
  file_ = from->name;
  is_abridged_ = from->is_abridged;
  auto parsed = parse_exported(from->text);
  if (!parsed.is_object())
    throw std::runtime_error(file_ + ": is not valid JSON; export it again");
  tables_ = std::move(parsed.get_object());
  auto version = cell_of(tables_, "version");
  version = version.substr(version.starts_with('v') ? 1 : 0, 3);
  if (version < "4.0" || version > "4.4")
    throw std::runtime_error(
      file_
      + ": only exports of EMQX 4.0 to 4.4 can be read; leave the file out");
  is_before_4_3_ = version < "4.3";
  for (const std::string name :
       {"auth_mnesia", "acl_mnesia", "blacklist", "auth_clientid",
        "auth_username", "rules", "resources"}) {
    const auto* table = tables_.if_contains(name);
    const bool is_required =
      name == "blacklist" || (name.ends_with("_mnesia") && !is_before_4_3_);
    if (table == nullptr ? is_required
                         : (!table->is_array()
                            || table->get_array().size() != rows(name).size()))
      throw std::runtime_error(file_ + ": " + name
                               + " is not a list of objects; export it again");
  }
}

std::vector<const boost::json::object*>
emqx4_export::rows(std::string_view table) const {
  std::vector<const boost::json::object*> all;
  if (const auto* list = tables_.if_contains(table); list && list->is_array())
    for (const auto& row : list->get_array())
      if (row.is_object())
        all.push_back(&row.get_object());
  return all;
}

void emqx4_export::each_row(
  std::string_view table,
  const std::function<void(const boost::json::object&)>& visit) const {
  for (const auto* row : rows(table))
    visit(*row);
  const auto take = [&](std::string_view name, std::string_view text) {
    if (name != table)
      return;
    const auto row = parse_exported(text);
    if (!row.is_object())
      throw std::runtime_error(file_ + ": " + std::string{table}
                               + " is not a list of objects; export it again");
    visit(row.get_object());
  };
  if (is_abridged_
      && !is_emqx4_export(export_splitter{take}.run(file_).value_or("")))
    throw std::runtime_error(file_ + ": has changed during the import");
}

std::string cell_of(const boost::json::object& row, std::string_view name) {
  const auto* value = auth::backends::member_of(row, name);
  return value != nullptr ? auth::backends::as_plain_text(*value)
                          : std::string{};
}

std::optional<double> number_of(const boost::json::object& row,
                                std::string_view name) {
  const auto* value = auth::backends::member_of(row, name);
  return value != nullptr ? auth::backends::as_number(*value) : std::nullopt;
}

} // namespace troupe::cli
