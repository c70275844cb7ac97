#include "rules/sinks/definitions/checks.hpp"

#include "actors/observation/trace_event.hpp"
#include "base/ascii.hpp"
#include "net/drivers/endpoint.hpp"
#include "rules/connectors/confluent.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/sinks/definitions/holds.hpp"
#include "rules/sinks/delivery/built_in.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sinks/schemas/schema_checks.hpp"
#include "rules/sinks/validations/validation_checks.hpp"
#include "rules/sql/statement.hpp"

#include <algorithm>
#include <random>
#include <set>

namespace troupe::rules::sinks {

namespace {

namespace json = boost::json;
using connectors::bad_setting;
using connectors::ignored;
using connectors::joined;
using connectors::setting;
using connectors::text_of;
using kind = setting::kind;

constexpr auto of_all = joined(
  std::array{
    setting{"enable", kind::boolean, "Whether it is enabled", "true"},
    setting{"description", kind::text, "Free text for operators", "\"\""}},
  ignored("created_at", "last_modified_at", "from_file", "missing"));

constexpr auto of_types = joined(
  of_all,
  std::array{
    setting{"type", kind::text, "The type, such as http or pgsql", {}, true},
    setting{"name",
            kind::text,
            "The name, which is unique within its type",
            {},
            true},
    setting{"tags", kind::texts, "Free text for operators"}},
  ignored("status", "status_reason", "node_status", "actions", "sources",
          "rules", "warnings", "resource_opts.health_check_timeout",
          "resource_opts.start_timeout", "resource_opts.start_after_created"));

constexpr auto of_connectors = joined(
  of_types,
  std::array{
    setting{"pool_size", kind::integer, "Connections", "8", false, {}, 1, 256},
    setting{"resource_opts.health_check_interval",
            kind::duration,
            "The time between health checks",
            "\"15s\"",
            false,
            {},
            100,
            3'600'000}});

constexpr auto of_sources = joined(
  of_types,
  std::array{
    setting{
      "connector", kind::text, "The name of a connector of its type", {}, true},
    setting{"parameters", kind::any, "The parameters, which depend on the type",
            "{}"}},
  ignored("resource_opts.health_check_interval",
          "resource_opts.health_check_interval_jitter"));

constexpr auto of_actions = joined(
  of_sources,
  std::array{
    setting{"dead_letter_topic", kind::text,
            "The topic for messages that the target rejects"},
    setting{"store_dead_letters", kind::boolean,
            "Whether dead letters are stored until they are replayed or purged",
            "true"},
    setting{"resource_opts.dead_letter_after",
            kind::duration,
            "How long a record may fail while others succeed",
            "\"30s\"",
            false,
            {},
            100,
            86'400'000},
    setting{"resource_opts.keep_delivered",
            kind::duration,
            "How long delivered messages are kept, to be sent again if the "
            "target loses them",
            {},
            false,
            {},
            0,
            604'800'000},
    setting{"resource_opts.batch_size",
            kind::integer,
            "The largest number of records in a batch",
            {},
            false,
            {},
            1,
            10'000},
    setting{"resource_opts.batch_time",
            kind::duration,
            "How long to wait for a batch to fill",
            "\"10ms\"",
            false,
            {},
            0,
            2'000},
    setting{"resource_opts.worker_pool_size",
            kind::integer,
            "The number of batches that are sent concurrently",
            {},
            false,
            {},
            1,
            1'024}},
  // EMQX's buffer, and when it drops: there is neither.
  ignored("resource_opts.query_mode", "resource_opts.request_ttl",
          "resource_opts.inflight_window", "resource_opts.max_buffer_bytes",
          "resource_opts.buffer_mode", "resource_opts.buffer_seg_bytes",
          "resource_opts.dispatch_strategy", "resource_opts.resume_interval",
          "resource_opts.metrics_flush_interval", "fallback_actions"));

constexpr auto of_rules = joined(
  of_all,
  std::array{
    setting{"id", kind::text,
            "The identifier; it is generated if it is missing"},
    setting{"name", kind::text, "Free text for operators", "\"\""},
    setting{"sql", kind::text, "SELECT … FROM \"topic\"", {}, true},
    setting{"actions", kind::any, "The actions that receive each output", "[]"},
    setting{"store_qos0", kind::boolean,
            "Whether QoS 0 messages are also buffered on disk", "false"},
    setting{"metadata", kind::any, "Free-form data for other programs"}},
  ignored("from", "warnings", "action_details", "stopped"));

constexpr std::array of_functions{
  setting{"function",
          kind::text,
          "republish or console",
          {},
          true,
          "republish|console"},
  setting{"args", kind::any, "The arguments of republish", "{}"}};

constexpr std::size_t most_actions = 16;

void check_name(const std::string& where, std::string_view name) {
  const auto fits = [](unsigned char c) {
    return c < 0x80 && (std::isalnum(c) != 0 || c == '_' || c == '-');
  };
  if (name.empty() || name.size() > 128
      || !std::all_of(name.begin(), name.end(), fits))
    throw bad_setting{where + ": must have 1 to 128 letters, digits, - and _"};
}

void check_dead_letter_topic(const json::object& in) {
  if (text_of(in, "dead_letter_topic").starts_with("$delayed/"))
    throw bad_setting{"dead_letter_topic: must not begin with $delayed/"};
  if (const auto why = wrong_with_topic(text_of(in, "dead_letter_topic"));
      !why.empty())
    throw bad_setting{"dead_letter_topic: " + std::string{why}};
}

json::object& object_at(json::object& in, const std::string& name) {
  if (!in[name].is_object())
    throw bad_setting{name + ": must be an object"};
  return in[name].get_object();
}

const connectors::connector_type& type_of(const json::object& in) {
  const auto* type = in.if_contains("type");
  return connectors::connector_type_of(
    type != nullptr && type->is_string() ? type->get_string().subview() : "");
}

connectors::settings parameters_of(subject of, const json::object& in) {
  const auto& type = type_of(in);
  const auto parameters = of == subject::action
                            ? &connectors::connector_type::action_parameters
                            : &connectors::connector_type::source_parameters;
  if (!(type.*parameters).empty())
    return type.*parameters;
  std::string others;
  for (const auto& other : connectors::connector_types())
    if (!(other.*parameters).empty())
      others += (others.empty() ? "" : ", ") + std::string{other.name};
  throw bad_setting{"type: " + std::string{type.name} + " has no "
                    + std::string{name_of(of)} + "s; use one of " + others};
}

json::object checked_connector(json::object& given, const definition* before) {
  const auto its = type_of(given).connector_settings;
  if (before != nullptr)
    keep_secrets(given, before->settings, its);
  std::vector<setting> all{of_connectors.begin(), of_connectors.end()};
  all.insert(all.end(), its.begin(), its.end());
  return connectors::checked(given, all);
}

/// Of an action or a source.
json::object checked_use(subject of, const json::object& given,
                         const definition* before) {
  const auto its = parameters_of(of, given);
  auto made = of == subject::action ? connectors::checked(given, of_actions)
                                    : connectors::checked(given, of_sources);
  check_name("connector", text_of(made, "connector"));
  auto& parameters = object_at(made, "parameters");
  if (before != nullptr)
    keep_secrets(parameters, before->settings.at("parameters").as_object(),
                 its);
  parameters = connectors::checked(parameters, its, "parameters.");
  if (const auto* x = given.if_contains("fallback_actions");
      x != nullptr && *x != json::array{})
    throw bad_setting{
      "fallback_actions: this is not supported, because messages wait while a "
      "target is unavailable; for rejected messages, create a rule FROM the "
      "dead_letter_topic"};
  return made;
}

void complete_action(definition& x) {
  if (text_of(x.settings, "dead_letter_topic").empty())
    x.settings["dead_letter_topic"] = "$dead/" + x.id;
  check_dead_letter_topic(x.settings);
  if (x.keep_delivered().count() != 0 && !x.stores_cursors())
    throw bad_setting{
      "resource_opts.keep_delivered: this target cannot tell what it has lost; "
      "only PostgreSQL, TimescaleDB, MySQL and Kafka with exactly_once can"};
  const auto& type = type_of(x.settings);
  auto& options = object_at(x.settings, "resource_opts");
  options.emplace("worker_pool_size", static_cast<std::int64_t>(type.workers));
  options.emplace("batch_size", static_cast<std::int64_t>(type.batch_size));
}

void check_action_of_rule(json::value& x) {
  if (x.is_object()) {
    auto made = connectors::checked(x.get_object(), of_functions);
    if (made["function"] == "republish") {
      auto& arguments = object_at(made, "args");
      arguments =
        connectors::checked(arguments, republish_arguments(), "args.");
      check_dead_letter_topic(arguments);
      make_republish(arguments);
    } else {
      made.erase("args");
    }
    x = std::move(made);
    return;
  }
  const std::string_view id = x.is_string() ? x.get_string().subview() : "";
  const auto colon = id.find(':');
  if (colon == std::string_view::npos)
    throw bad_setting{
      R"(must be "type:name" of an action, {"function":"republish","args":{…}} or {"function":"console"})"};
  check_name("its type", id.substr(0, colon));
  check_name("its name", id.substr(colon + 1));
}

definition checked_rule(const json::object& given) {
  definition made{subject::rule, {}, connectors::checked(given, of_rules)};
  made.settings.emplace("id", random_id().substr(8));
  made.id = text_of(made.settings, "id");
  check_name("id", made.id);
  const auto statement = sql::statement::parse(text_of(made.settings, "sql"));
  made.from = statement.from();
  made.warnings = statement.warnings();
  for (const auto& use : statement.schema_uses()) {
    const definition named{use.needs == sql::schema_use::kind::registry
                             ? subject::registry
                             : subject::schema,
                           use.name};
    check_name("sql: the name of a " + std::string{name_of(named.of)},
               named.id);
    if (!made.uses(named))
      made.needs.push_back(named.title());
  }
  static_cast<void>(inputs{made.from});

  auto* actions = made.settings["actions"].if_array();
  if (actions == nullptr || actions->size() > most_actions)
    throw bad_setting{"actions: must be a list of at most "
                      + std::to_string(most_actions)};
  for (std::size_t i = 0; i < actions->size(); ++i)
    try {
      check_action_of_rule((*actions)[i]);
    } catch (const std::invalid_argument& e) {
      throw bad_setting{"actions[" + std::to_string(i) + "]: " + e.what()};
    }
  // An archive reads only from the shards.
  if (std::ranges::any_of(*actions, [](const json::value& action) {
        return action.is_string() && is_archive(action.get_string());
      }))
    made.settings["store_qos0"] = true;
  return made;
}

std::string consumer_group_of(const definition& source) {
  const auto given = text_of(source.settings, "parameters.group_id");
  return given.empty() ? "troupe-" + text_of(source.settings, "name") : given;
}

/// The servers of a source's connector, each with RocketMQ's namespace.
std::set<std::string> queue_servers_of(const definition& source,
                                       const std::vector<definition>& all) {
  std::set<std::string> servers;
  const auto used =
    std::find_if(all.begin(), all.end(),
                 [&](const definition& x) { return source.uses(x); });
  if (used == all.end())
    return servers;
  const bool is_rocketmq = source.id.starts_with("rocketmq:");
  const std::string_view name = is_rocketmq ? "servers" : "bootstrap_hosts";
  const std::uint16_t default_port = is_rocketmq ? 9'876 : 9'092;
  auto list = base::lower_case(text_of(used->settings, name));
  std::replace(list.begin(), list.end(), ';', ',');
  for (const auto one : connectors::split(list, ','))
    servers.insert(connectors::parse_endpoint(one, default_port, name).text()
                   + '/' + text_of(used->settings, "namespace"));
  return servers;
}

void check_group_of_source(const definition& source,
                           const std::vector<definition>& all) {
  const auto type = text_of(source.settings, "type") + ':';
  const auto topic = text_of(source.settings, "parameters.topic");
  const auto group = consumer_group_of(source);
  for (const auto& other : all) {
    if (other.of != subject::source || other.id == source.id
        || !other.id.starts_with(type)
        || text_of(other.settings, "parameters.topic") != topic
        || consumer_group_of(other) != group)
      continue;
    const auto servers = queue_servers_of(source, all);
    for (const auto& one : queue_servers_of(other, all))
      if (servers.contains(one))
        throw bad_setting{
          source.title() + " would share the consumer group '" + group
          + "' and the topic '" + topic + "' with " + other.title()
          + ", and each would skip records that the other has read: give one "
            "of them another parameters.group_id"};
  }
}

} // namespace

definition checked(subject of, json::object given, const definition* before) {
  if (of == subject::rule)
    return checked_rule(given);
  if (is_of_schema_registry(of) || of == subject::validation) {
    auto made = of == subject::validation
                  ? checked_validation(std::move(given))
                  : checked_of_registry(of, std::move(given), before);
    check_name("name", made.id);
    return made;
  }
  definition made{of};
  made.settings = of == subject::connector ? checked_connector(given, before)
                                           : checked_use(of, given, before);
  const auto name = text_of(made.settings, "name");
  check_name("name", name);
  made.id = text_of(made.settings, "type") + ':' + name;
  if (of == subject::action)
    complete_action(made);
  return made;
}

json::object shown(const definition& x) try {
  auto made = x.settings;
  if (x.of == subject::connector)
    hide_secrets(made, type_of(made).connector_settings);
  else if (x.of == subject::registry)
    hide_secrets(made, connectors::confluent_settings());
  else if (x.of == subject::action || x.of == subject::source)
    hide_secrets(object_at(made, "parameters"), parameters_of(x.of, made));
  return made;
} catch (const bad_setting&) { // built without the type: secrets are not known
  return {{"type", x.settings.at("type")},
          {"name", x.settings.at("name")},
          {"enable", x.enabled()}};
}

std::unique_ptr<connectors::connector> make_connector(const definition& x) {
  return type_of(x.settings).make(x.settings);
}

std::unique_ptr<connectors::action>
make_action(const definition& x, const connectors::connector& of) {
  auto parameters = x.settings.at("parameters").as_object();
  if (is_archive(x.id))
    parameters["action"] = x.settings.at("name");
  return of.make_action(parameters,
                        static_cast<std::size_t>(connectors::integer_of(
                          x.settings, "resource_opts.batch_size")));
}

std::unique_ptr<connectors::source>
make_source(const definition& x, const connectors::connector& of) {
  return of.make_source(x.settings.at("parameters").as_object(),
                        text_of(x.settings, "name"));
}

void try_to_make(const definition& x, const definition& connector) {
  const auto made = make_connector(connector);
  if (x.of == subject::action)
    make_action(x, *made);
  else if (x.of == subject::source)
    make_source(x, *made);
}

connectors::outcome probe(const definition& x, const definition& connector,
                          const std::stop_token& stop) {
  const auto made = make_connector(connector);
  if (x.of == subject::source)
    make_source(x, *made);
  if (x.of != subject::action)
    return made->open()->check(stop);
  const auto action = make_action(x, *made);
  return made->open()->check(*action, stop);
}

bool has_consumer_groups(const definition& x) {
  return (x.of == subject::source || x.of == subject::connector)
         && (x.id.starts_with("kafka_consumer:")
             || x.id.starts_with("rocketmq:"));
}

void check_consumer_groups(const definition& x,
                           const std::vector<definition>& all) {
  if (!has_consumer_groups(x))
    return;
  if (x.of == subject::source)
    return check_group_of_source(x, all);
  for (const auto& source : all)
    if (source.of == subject::source && source.uses(x))
      check_group_of_source(source, all);
}

std::string random_id() {
  std::random_device from;
  return actors::hex_of(std::uint64_t{from()} << 32U | from());
}

} // namespace troupe::rules::sinks
