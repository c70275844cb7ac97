#include "admin/api/setting_masks.hpp"

#include "auth/backends/definition.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/sinks/delivery/built_in.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace {
namespace setting_masks {

namespace json = boost::json;
namespace drivers = net::drivers;

/// Nothing but these is shown of the kinds that can hold a key, so a new
/// setting is hidden by default. `mask_sql_literals` handles the statements.
constexpr std::string_view shown_names[] = {
  "base_dn",     "cmd",   "super_cmd", "exchange",     "filter",
  "qos",         "query", "retain",    "routing_key",  "sql",
  "super_query", "topic", "topics",    "verify_claims"};

/// The defaults of each masked setting, by its JSON pointer.
using masked_settings = std::map<std::string, json::array>;

/// @param fields  as `drivers::describe` returns them
void add_masked(const json::array& fields, std::string_view prefix,
                masked_settings& to) {
  for (const auto& field : fields) {
    const auto& type = field.at("type");
    auto name = std::string{prefix}.append(field.at("name").as_string());
    std::ranges::replace(name, '.', '/');
    const bool is_request = type == "text_template" || type == "map"
                            || type == "any"
                            || (type == "texts" && prefix != "/");
    if (type == "secret"
        || (is_request
            && std::ranges::count(shown_names, name.substr(name.rfind('/') + 1))
                 == 0))
      to[name].push_back(field.at("default"));
  }
}

masked_settings collect_masked() {
  using auth::backends::purpose;
  masked_settings all;
  for (const auto& type : rules::connectors::connector_types()) {
    add_masked(drivers::describe(type.connector_settings), "/", all);
    add_masked(drivers::describe(type.action_parameters), "/parameters/", all);
    add_masked(drivers::describe(type.source_parameters), "/parameters/", all);
  }
  add_masked(drivers::describe(rules::sinks::republish_arguments()), "/args/",
             all);
  for (const auto used_for : {purpose::authentication, purpose::authorization})
    for (const auto& type : auth::backends::describe_types(used_for))
      add_masked(type.at("fields").as_array(), "/", all);
  return all;
}

void mask_constants(json::value& given) {
  if (auto* members = given.if_object()) {
    for (auto& member : *members)
      mask_constants(member.value());
  } else if (auto* items = given.if_array()) {
    for (auto& item : *items)
      mask_constants(item);
  } else if (const auto* text = given.if_string()) {
    const bool is_placeholder =
      text->starts_with("${") && text->find('}') == text->size() - 1;
    if (!text->empty() && !is_placeholder)
      given = drivers::hidden;
  } else if (given.is_number()) {
    given = drivers::hidden;
  }
}

/// @param pointer  without escapes
json::value* member_at(json::object& in, std::string_view pointer) {
  const auto name = pointer.substr(1, pointer.find('/', 1) - 1);
  pointer.remove_prefix(1 + name.size());
  auto* found = in.if_contains(name);
  if (found == nullptr || pointer.empty())
    return found;
  return found->is_object() ? member_at(found->get_object(), pointer) : nullptr;
}

} // namespace setting_masks
} // namespace

void mask_declared_settings(boost::json::object& definition) {
  static const auto all = setting_masks::collect_masked();
  for (const auto& [pointer, defaults] : all)
    if (auto* given = setting_masks::member_at(definition, pointer);
        given != nullptr
        && std::find(defaults.begin(), defaults.end(), *given)
             == defaults.end())
      setting_masks::mask_constants(*given);
}

} // namespace troupe::admin
