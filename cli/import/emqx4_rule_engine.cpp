#include "cli/import/emqx4_rule_engine.hpp"

#include "auth/backends/login_fields.hpp"
#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx4_resources.hpp"
#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_bridges.hpp"
#include "cli/import/emqx_values.hpp"
#include "rules/sql/lexer.hpp"
#include "rules/sql/statement.hpp"
#include "rules/sql/syntax_error.hpp"

#include <boost/algorithm/string/replace.hpp>

namespace troupe::cli {

namespace {

hocon_value hocon_of_json(const hocon_value& origin,
                          const boost::json::value& value) {
  if (const auto* members = value.if_object()) {
    auto object = object_from(origin);
    for (const auto& member : *members)
      if (!member.key().empty() && !member.value().is_null())
        object.merge(std::string{member.key()},
                     hocon_of_json(origin, member.value()));
    return object;
  }
  if (!value.is_array())
    return text_from(origin, auth::backends::as_plain_text(value));
  auto list = list_from(origin, {});
  for (const auto& item : value.get_array())
    list.items.push_back(hocon_of_json(origin, item));
  return list;
}

bool has_template_part(const hocon_value& value, std::string_view part) {
  return value.text.find(part) != std::string::npos
         || std::any_of(value.members.begin(), value.members.end(),
                        [part](const hocon_member& member) {
                          return has_template_part(member.value, part);
                        });
}

/// What the actions of one rule need of its SQL.
struct output_needs {
  /// EMQX 4 takes these from the message, and not from the rule's output.
  std::set<std::string> columns;
  bool sends_everything = false;

  void inherit(const hocon_value* text,
               std::initializer_list<const char*> names) {
    for (const std::string name : names)
      if (text != nullptr && has_template_part(*text, "${" + name))
        columns.insert(name);
  }
};

class exported_rule_converter {
public:
  exported_rule_converter(import_draft& into, const emqx4_export& exported,
                          hocon_value& root)
    : into_(into),
      exported_(exported),
      root_(root) {
    origin_.file = std::make_shared<const std::string>(exported.file());
  }

  void run() {
    for (const auto* row : exported_.rows("resources"))
      resources_[cell_of(*row, "id")] = hocon_of_json(origin_, *row);
    for (const auto* row : exported_.rows("rules"))
      convert(hocon_of_json(origin_, *row));
  }

private:
  void note(const std::string& rule, const std::string& text) {
    into_.leave_out(place_of(origin_),
                    "rule_engine.rules." + rule + ": " + text);
  }

  void convert(const hocon_value& old) {
    const auto id = free_definition_name(text_or(old.find("id"), "rule"),
                                         {root_.find("rule_engine", "rules")});
    bool is_enabled = !is_off(old.find("enabled"));
    output_needs needs;
    std::vector<hocon_value> actions;
    for (const auto* one : enabled_entries(old.find("actions"))) {
      const auto name = text_or(one->find("name"), "");
      const auto* given = one->find("args");
      const auto arguments = given != nullptr ? *given : object_from(origin_);
      if (is_in_use(one->find("fallbacks")))
        note(id, "the fallback actions are left out, because messages wait "
                 "while a target is unavailable");
      if (name == "inspect") {
        actions.push_back(function_action("console", object_from(origin_)));
      } else if (name == "republish") {
        actions.push_back(republish(arguments, needs));
      } else if (auto action = add_action(id, name, arguments, needs)) {
        actions.push_back(text_from(origin_, std::move(*action)));
      } else if (name != "do_nothing") {
        is_enabled = false;
        note(id, "it is written with enable = false, because the action " + name
                   + " has no counterpart in this broker, or no resource");
      }
    }
    auto rule = object_from(origin_);
    rule.merge(
      "sql", text_from(origin_, adapted_sql(id, text_or(old.find("rawsql"), ""),
                                            needs)));
    rule.merge("actions", list_from(origin_, std::move(actions)));
    rule.merge("enable", plain_from(origin_, is_enabled ? "true" : "false"));
    if (const auto* description = old.find("description"))
      rule.merge("description", text_from(origin_, description->text));
    put_at(root_, {"rule_engine", "rules", id}, std::move(rule));
  }

  hocon_value republish(const hocon_value& old, output_needs& needs) const {
    auto arguments = object_from(origin_);
    const auto put = [&](const char* key, const std::string& text) {
      arguments.merge(key, text_from(origin_, text));
    };
    const auto qos = text_or(old.find("target_qos"), "-1");
    const auto payload = text_or(old.find("payload_tmpl"), "${payload}");
    put("topic", text_or(old.find("target_topic"), ""));
    put("qos", qos == "-1" ? "${qos}" : qos);
    // Releases without this argument keep the flag of the message.
    put("retain", text_or(old.find("target_retain"), "${flags.retain}"));
    put("payload", payload.empty() ? "${.}" : payload);
    for (const std::string key : {"mqtt_properties", "user_properties"}) {
      const auto* properties = old.find(key + "_template");
      if (!is_in_use(properties))
        continue;
      if (properties->items.empty())
        arguments.merge(key, *properties);
      for (const auto& pair : properties->items)
        put_at(arguments, {key, text_or(pair.find("key"), "")},
               text_from(origin_, text_or(pair.find("value"), "")));
    }
    needs.inherit(arguments.find("qos"), {"qos"});
    needs.inherit(arguments.find("retain"), {"flags"});
    needs.sends_everything |= has_template_part(arguments, "${.}");
    return function_action("republish", std::move(arguments));
  }

  /// The actions of one resource share a connector.
  /// @returns the action's ID, or nullopt if there can be no such action.
  std::optional<std::string> add_action(const std::string& rule,
                                        const std::string& old_name,
                                        const hocon_value& arguments,
                                        output_needs& needs) {
    const auto resource =
      resources_.find(text_or(arguments.find("$resource"), ""));
    if (resource == resources_.end())
      return std::nullopt;
    auto given = object_from(origin_);
    for (const auto* part : {resource->second.find("config"), &arguments})
      if (part != nullptr)
        for (const auto& member : part->members)
          if (is_in_use(&member.value) || given.find(member.key) == nullptr)
            given.merge(member.key, member.value);
    const auto bridge = bridge_of_emqx4_action(
      old_name, text_or(resource->second.find("type"), ""), given);
    if (!bridge)
      return std::nullopt;
    const auto& type = bridge->type;
    const auto& settings = bridge->settings;
    if (!bridge->advice.empty())
      note(rule, bridge->advice);
    note_tls_verification(into_, settings);
    if (type == "mqtt")
      for (const auto* key : {"topic", "qos", "retain"})
        needs.inherit(settings.find(key), {"topic", "node", "qos", "flags"});
    for (const auto* key :
         {settings.find("key"), settings.find("message", "key")})
      needs.inherit(key, {"topic", "clientid", "username"});
    needs.sends_everything |= has_template_part(settings, "${.}");

    auto& connector = connectors_[resource->first];
    if (connector.empty())
      connector =
        free_definition_name(resource->first, {root_.find("connectors", type)});
    const auto name = free_definition_name(rule, {root_.find("actions", type)});
    auto parts = split_bridge(type, settings, connector);
    put_at(root_, {"connectors", type, connector}, std::move(parts.connector));
    put_at(root_, {"actions", type, name}, std::move(parts.action));
    return type + ':' + name;
  }

  std::string adapted_sql(const std::string& rule, const std::string& old,
                          const output_needs& needs) try {
    auto sql =
      boost::algorithm::replace_all_copy(old, "'takeovered'", "'takenover'");
    const auto outputs = rules::sql::output_names_of(sql);
    std::string added;
    for (const auto& column : needs.columns)
      if (!outputs.has_all_columns && !is_among(outputs.fields, column))
        added += (added.empty() ? "" : ", ") + column;
    rules::sql::arena memory;
    rules::sql::lexer words{sql, memory};
    std::size_t fields_at = 0;
    for (bool is_key = false;
         words.next().kind != rules::sql::token_kind::end;) {
      const auto word = words.take();
      if (!is_key && fields_at == 0 && (word.is("SELECT") || word.is("DO")))
        fields_at = words.next().offset;
      if (!is_key && !word.is_quoted() && word.text == "headers")
        note(rule, "there is no column headers here; use username, peerhost "
                   "and pub_props");
      is_key = word.is(".");
    }
    if (added.empty())
      return sql;
    if (needs.sends_everything)
      note(rule, "an action needs " + added
                   + ", so the JSON of the rule's output has that too");
    sql.insert(fields_at, added + ", ");
    return sql;
  } catch (const rules::sql::syntax_error&) {
    return old; // The check of the definition reports it.
  }

  import_draft& into_;
  const emqx4_export& exported_;
  hocon_value& root_;
  hocon_value origin_;
  // Both are by the ID of the resource.
  std::map<std::string, hocon_value> resources_;
  std::map<std::string, std::string> connectors_;
};

} // namespace

void convert_emqx4_rules(import_draft& into, const emqx4_export& exported,
                         hocon_value& root) {
  exported_rule_converter{into, exported, root}.run();
}

} // namespace troupe::cli
