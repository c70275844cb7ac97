#include "rules/sinks/definitions/placeholder_check.hpp"

#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/sinks/definitions/holds.hpp"
#include "rules/sinks/delivery/built_in.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sql/statement.hpp"

#include <boost/json/serialize.hpp>

#include <set>

namespace troupe::rules::sinks {
namespace {

using field_names = std::set<std::string>;

void add_fields_of_template(std::string_view source, field_names& to) try {
  const auto parsed = sql::text_template::parse(source);
  for (const auto& piece : parsed.pieces())
    if (!piece.path.empty())
      if (const auto* name = std::get_if<std::string>(&piece.path.front()))
        to.insert(*name);
} catch (const sql::syntax_error&) { // This parameter is no template.
}

/// @param path  of `given` among the parameters, with dots.
void add_fields(const boost::json::value& given, const std::string& path,
                connectors::settings declared, field_names& to) {
  if (const auto* members = given.if_object()) {
    for (const auto& member : *members)
      add_fields(member.value(),
                 path + (path.empty() ? "" : ".") + std::string{member.key()},
                 declared, to);
  } else if (const auto* items = given.if_array()) {
    for (const auto& one : *items)
      add_fields(one, path, declared, to);
  } else if (given.is_string()
             && std::ranges::none_of(declared, [&](const auto& one) {
                  return one.name == path
                         && one.otherwise == boost::json::serialize(given);
                })) {
    add_fields_of_template(given.get_string(), to);
  }
}

field_names fields_of_action(const definition& action) {
  field_names fields;
  if (is_archive(action.id)) // Its key has no fields of the output.
    return fields;
  const auto type = action.id.substr(0, action.id.find(':'));
  add_fields(action.settings.at("parameters"), {},
             connectors::connector_type_of(type).action_parameters, fields);
  if (type == "tdengine")
    fields.erase(std::string{connectors::unique_time_name});
  return fields;
}

field_names fields_of_built_in_actions(const definition& rule) {
  field_names fields;
  for (const auto& action : rule.actions())
    if (action.is_object() && action.at("function") == "republish") {
      const auto& arguments = action.at("args");
      add_fields(arguments, {}, republish_arguments(), fields);
      // Unlike the other defaults, that of the payload has to be selected.
      add_fields_of_template(
        connectors::text_of(arguments.as_object(), "payload"), fields);
    }
  return fields;
}

} // namespace

std::vector<std::string> placeholder_warnings(const definition& rule,
                                              const definition* action) try {
  auto missing = action != nullptr ? fields_of_action(*action)
                                   : fields_of_built_in_actions(rule);
  if (missing.empty())
    return {};
  const auto outputs =
    sql::output_names_of(rule.settings.at("sql").as_string());
  for (const auto& name : outputs.fields)
    missing.erase(name);
  if (outputs.has_all_columns)
    for (const auto& kind : input_kinds())
      for (const auto column : kind.columns)
        missing.erase(std::string{column});
  std::vector<std::string> warnings;
  warnings.reserve(missing.size());
  for (const auto& name : missing)
    warnings.push_back(
      "the action " + (action != nullptr ? action->id : "republish")
      + " uses ${" + name + "}, but the rule " + rule.id
      + " selects no such field, so the value is always missing: correct the "
        "placeholder, or add the field to the SQL");
  return warnings;
} catch (const std::exception&) { // This program lacks a type or a function.
  return {};
}

} // namespace troupe::rules::sinks
