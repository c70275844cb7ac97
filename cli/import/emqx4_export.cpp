#include "cli/import/emqx4_export.hpp"

#include "auth/backends/login_fields.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::cli {

bool is_emqx4_export(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n"), text.size()));
  return text.starts_with('{') && text.find("\"blacklist\"") != text.npos
         && text.find("\"apps\"") != text.npos;
}

emqx4_export::emqx4_export(const import_file* from) {
  if (from == nullptr)
    return;
  file_ = from->name;
  boost::json::error_code error;
  boost::json::parse_options options;
  options.allow_invalid_utf8 = true; // Early releases write salts as they are.
  auto parsed = boost::json::parse(from->text, error, {}, options);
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
