#include "cli/import/emqx_bridges.hpp"

#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_values.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/connector_types.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <array>
#include <cctype>

namespace troupe::cli {

namespace {

/// These configure EMQX's own buffers and retries.
constexpr auto bridge_tuning = std::to_array<std::string_view>(
  {"auto_reconnect", "direction", "replayq", "request", "resource_opts"});

std::string type_of_bridge(const std::string& type) {
  if (type.starts_with("redis_") || type.starts_with("influxdb_api_"))
    return type.substr(0, type.find('_'));
  return type == "webhook"  ? "http"
         : type == "kafka"  ? "kafka_producer"
         : type == "matrix" ? "pgsql"
                            : type;
}

const net::drivers::setting* declaration_of(net::drivers::settings declared,
                                            const std::string& key) {
  for (const auto& one : declared)
    if (one.name == key || one.name.starts_with(key + '.'))
      return &one;
  return nullptr;
}

void set_unless_given(hocon_value& object, const std::string& key,
                      const std::string& text) {
  if (text_or(object.find(key), "").empty())
    object.merge(key, text_from(object, text));
}

void lift_members(hocon_value& object, std::optional<hocon_value> inner) {
  if (inner)
    for (auto& member : inner->members)
      object.merge(member.key, std::move(member.value));
}

class bridge_upgrade {
public:
  bridge_upgrade(import_draft& into, hocon_value& conf)
    : into_(into),
      conf_(conf) {}

  void run() {
    if (const auto bridges = conf_.take("bridges"))
      for (const auto& group : bridges->members)
        for (const auto& bridge : group.value.members)
          if (bridge.value.what == hocon_value::kind::object)
            convert(group.key, bridge.key, bridge.value);
    if (auto* engine = conf_.edit("rule_engine"))
      if (auto* all = engine->edit("rules"))
        for (auto& rule : all->members)
          rename_in(rule.value);
    forward_local_topics();
    publish_mqtt_sources();
    for (auto& rule : new_rules_)
      put_at(
        conf_,
        {"rule_engine", "rules",
         free_definition_name(rule.key, {conf_.find("rule_engine", "rules")})},
        std::move(rule.value));
  }

private:
  std::string free_name(const std::string& type,
                        const std::string& wanted) const {
    return free_definition_name(wanted, {conf_.find("connectors", type),
                                         conf_.find("actions", type),
                                         conf_.find("sources", type)});
  }

  void convert(const std::string& old_type, const std::string& old_name,
               hocon_value bridge) {
    const auto type = type_of_bridge(old_type);
    const auto name = free_name(type, old_name);
    const auto old_id = old_type + ':' + old_name;
    bool has_action = true;
    if (type == "mqtt") {
      has_action = flatten_mqtt(old_id, name, bridge);
    } else if (type == "kafka_consumer") {
      has_action = false;
      take_kafka_sources(old_name, name, bridge);
    } else if (type == "kafka_producer") {
      lift_members(bridge, bridge.take("kafka"));
      lift_members(bridge, bridge.take("parameters"));
    } else if (type == "redis" && old_type != type) {
      set_unless_given(bridge, "redis_type", old_type.substr(type.size() + 1));
    } else if (type == "influxdb") {
      set_unless_given(bridge, "influxdb_type", old_type);
    } else if (type == "iotdb") {
      complete_iotdb(bridge);
    }
    note_tls_verification(into_, bridge);
    auto parts = split_bridge(type, std::move(bridge), name);
    put_at(conf_, {"connectors", type, name}, std::move(parts.connector));
    if (!has_action)
      return;
    action_ids_[old_id] = type + ':' + name;
    put_at(conf_, {"actions", type, name}, std::move(parts.action));
  }

  /// @returns whether the bridge sends messages.
  bool flatten_mqtt(const std::string& old_id, const std::string& name,
                    hocon_value& bridge) {
    set_unless_given(bridge, "proto_ver", "v4");
    if (auto ingress = bridge.take("ingress"))
      if (auto parameters = ingress->take("remote")) {
        if (auto local = ingress->take("local"))
          parameters->merge("local", std::move(*local));
        add_source(old_id, bridge, name, std::move(*parameters));
      }
    auto egress = bridge.take("egress");
    if (!egress || egress->find("remote") == nullptr)
      return false;
    lift_members(bridge, egress->take("remote"));
    if (const auto* topic = egress->find("local", "topic"))
      bridge.merge("local_topic", *topic);
    return true;
  }

  /// A source reads one topic here. All keep the bridge's consumer group.
  void take_kafka_sources(const std::string& old_name, const std::string& name,
                          hocon_value& bridge) {
    auto parameters = bridge.take("kafka").value_or(object_from(bridge));
    for (const auto* key : {"key_encoding_mode", "value_encoding_mode"})
      if (auto mode = bridge.take(key))
        parameters.merge(key, std::move(*mode));
    set_unless_given(parameters, "group_id", "emqx-kafka-consumer-" + old_name);
    const auto mappings = bridge.take("topic_mapping");
    for (const auto* mapping :
         enabled_entries(mappings ? &*mappings : nullptr)) {
      parameters.merge(
        "topic",
        text_from(*mapping, text_or(mapping->find("kafka_topic"), "")));
      const auto source =
        add_source("kafka_consumer:" + old_name, bridge, name, parameters);
      auto local = object_from(*mapping);
      set_unless_given(local, "topic",
                       text_or(mapping->find("mqtt_topic"), ""));
      set_unless_given(local, "qos", text_or(mapping->find("qos"), "1"));
      set_unless_given(local, "payload",
                       text_or(mapping->find("payload_template"), ""));
      publish_locally(source, std::move(local));
    }
  }

  /// @returns the ID of the source.
  std::string add_source(const std::string& old_id, const hocon_value& bridge,
                         const std::string& connector, hocon_value parameters) {
    const auto type = old_id.substr(0, old_id.find(':'));
    const auto name = free_name(type, connector);
    auto source = object_from(parameters);
    source.merge("connector", text_from(bridge, connector));
    if (const auto* enable = bridge.find("enable"))
      source.merge("enable", *enable);
    source.merge("parameters", std::move(parameters));
    put_at(conf_, {"sources", type, name}, std::move(source));
    auto id = type + ':' + name;
    auto& filters = source_filters_[old_id];
    filters += (filters.empty() ? "\"$bridges/" : ", \"$bridges/") + id + '"';
    return id;
  }

  /// Such a bridge finds its series in the payload.
  void complete_iotdb(hocon_value& bridge) {
    set_unless_given(bridge, "device_id", "${payload.device_id}");
    if (is_in_use(bridge.find("data")))
      return;
    auto series = object_from(bridge);
    for (const std::string key :
         {"measurement", "data_type", "value", "timestamp"})
      set_unless_given(series, key, "${payload." + key + '}');
    bridge.merge("data", list_from(bridge, {series}));
    into_.leave_out(place_of(bridge),
                    "this bridge takes one measurement from each payload here; "
                    "split a payload that is a list with FOREACH");
  }

  void rename_in(hocon_value& rule) {
    if (auto* sql = rule.edit("sql"))
      for (const auto& [old_id, filters] : source_filters_)
        for (const char quote : {'"', '\''})
          boost::algorithm::replace_all(
            sql->text, quote + ("$bridges/" + old_id) + quote, filters);
    auto* actions = rule.edit("actions");
    if (actions == nullptr)
      return;
    for (auto& action : actions->items) {
      const auto colon = action.text.find(':');
      if (const auto found = action_ids_.find(action.text);
          found != action_ids_.end())
        action.text = found->second;
      else if (colon != std::string::npos) // EMQX keeps taking the old types.
        action.text.replace(0, colon,
                            type_of_bridge(action.text.substr(0, colon)));
    }
    std::erase_if(actions->items, [this](const hocon_value& action) {
      const auto colon = action.text.find(':');
      if (colon == std::string::npos
          || !is_off(conf_.find("actions", action.text.substr(0, colon),
                                action.text.substr(colon + 1), "enable")))
        return false;
      into_.leave_out(place_of(action),
                      "the disabled action " + action.text
                        + " is taken out of this rule, because its messages "
                          "would wait on disk here");
      return true;
    });
  }

  hocon_value& add_rule(const std::string& name, const std::string& filter,
                        const hocon_value& action) {
    auto rule = object_from(action);
    rule.merge("sql", text_from(action, "SELECT * FROM '"
                                          + boost::algorithm::replace_all_copy(
                                            filter, "'", "''")
                                          + '\''));
    rule.merge("actions", list_from(action, {action}));
    new_rules_.push_back({name, std::move(rule)});
    return new_rules_.back().value;
  }

  void forward_local_topics() {
    auto* actions = conf_.edit("actions");
    if (actions == nullptr)
      return;
    for (auto& group : actions->members)
      for (auto& action : group.value.members) {
        const auto topic = action.value.take("local_topic");
        if (!topic || !is_in_use(&*topic))
          continue;
        const auto id = group.key + ':' + action.key;
        auto& rule = add_rule("to_" + id, topic->text, text_from(*topic, id));
        if (const auto* enable = action.value.find("enable"))
          rule.merge("enable", *enable);
      }
  }

  /// EMQX publishes nothing without a local topic. A source here would.
  void publish_mqtt_sources() {
    auto* sources = conf_.edit("sources");
    auto* of_mqtt = sources == nullptr ? nullptr : sources->edit("mqtt");
    if (of_mqtt == nullptr)
      return;
    for (auto& source : of_mqtt->members)
      if (auto* parameters = source.value.edit("parameters")) {
        if (auto local = parameters->take("local"))
          publish_locally("mqtt:" + source.key, std::move(*local));
        put_at(*parameters, {"local", "topic"}, text_from(*parameters, ""));
      }
  }

  void publish_locally(const std::string& source, hocon_value local) {
    if (!is_in_use(local.find("topic")))
      return;
    set_unless_given(local, "payload", "${.}");
    add_rule("from_" + source, "$bridges/" + source,
             function_action("republish", std::move(local)));
  }

  import_draft& into_;
  hocon_value& conf_;
  // Both are by the ID of the bridge.
  std::map<std::string, std::string> action_ids_;
  std::map<std::string, std::string> source_filters_; ///< as in FROM
  std::vector<hocon_member> new_rules_;
};

} // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): the loop moves from it.
bridge_parts split_bridge(const std::string& type, hocon_value settings,
                          const std::string& connector_name) {
  net::drivers::settings of_connector;
  net::drivers::settings of_action;
  for (const auto& known : rules::connectors::connector_types())
    if (known.name == type) {
      of_connector = known.connector_settings;
      of_action = known.action_parameters;
    }
  const auto has_effect = [](const net::drivers::setting* declared) {
    return declared != nullptr
           && declared->type != net::drivers::setting::kind::ignored;
  };
  bridge_parts parts{object_from(settings), object_from(settings)};
  parts.action.merge("connector", text_from(settings, connector_name));
  if (const auto* enable = settings.find("enable"))
    parts.action.merge("enable", *enable);
  for (auto& [key, value] : settings.members) {
    if (is_among(bridge_tuning, key) || (value.quoted && value.text.empty()))
      continue;
    const auto* parameter = declaration_of(of_action, key);
    if (key == "local_topic")
      parts.action.merge(key, std::move(value));
    else if (has_effect(parameter))
      put_at(parts.action, {"parameters", key}, std::move(value));
    else if (has_effect(declaration_of(of_connector, "parameters." + key)))
      put_at(parts.connector, {"parameters", key}, std::move(value));
    else if (parameter == nullptr
             || has_effect(declaration_of(of_connector, key)))
      parts.connector.merge(key, std::move(value));
  }
  return parts;
}

std::string
free_definition_name(const std::string& wanted,
                     std::initializer_list<const hocon_value*> taken) {
  auto stem = wanted.substr(0, 120);
  std::replace_if(
    stem.begin(), stem.end(),
    [](unsigned char c) {
      return c >= 0x80 || (std::isalnum(c) == 0 && c != '-');
    },
    '_');
  auto name = stem;
  const auto has_name = [&name](const hocon_value* group) {
    return group != nullptr && group->find(name) != nullptr;
  };
  for (int number = 2;
       name.empty() || std::any_of(taken.begin(), taken.end(), has_name);
       ++number)
    name = stem + '_' + std::to_string(number);
  return name;
}

hocon_value function_action(const std::string& function,
                            hocon_value arguments) {
  auto action = object_from(arguments);
  action.merge("function", text_from(arguments, function));
  action.merge("args", std::move(arguments));
  return action;
}

void upgrade_emqx_bridges(import_draft& into, hocon_value& conf) {
  bridge_upgrade{into, conf}.run();
}

} // namespace troupe::cli
