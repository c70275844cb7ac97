#include "server/move/link_options.hpp"

#include "config/sections.hpp"
#include "protocol/topic.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/sinks/definitions/checks.hpp"

namespace troupe::server {

namespace {

namespace json = boost::json;
namespace connectors = rules::connectors;
using connectors::bad_setting;
using connectors::cited;
using rules::sinks::subject;

void check_linked_topics(const config::move_link& settings) {
  const auto& all = settings.topics.texts;
  if (all.empty() || all.size() > 64)
    throw bad_setting{"topics: list 1 to 64 filters, such as [\"cmd/#\"]"};
  for (auto at = all.begin(); at != all.end(); ++at) {
    const auto wrong = "topics: " + cited(*at);
    if (!protocol::is_valid_topic_filter(*at) || at->starts_with('$')
        || at->find_first_of("\"\\") != std::string::npos)
      throw bad_setting{wrong
                        + " must be a topic filter that does not begin "
                          "with $ and has no quote or backslash"};
    if ((at->front() == '+' || at->front() == '#') && !settings.all_tenants)
      throw bad_setting{wrong
                        + " also matches the topics of every tenant; "
                          "name its first level, or set all_tenants = true"};
    for (auto other = all.begin(); other != at; ++other)
      if (filters_overlap(*at, *other))
        throw bad_setting{wrong + " overlaps " + cited(*other)
                          + ", so messages would arrive twice; keep one filter "
                            "that covers both"};
  }
}

/// The listener and the API share these settings, so the scheme of `address`
/// may decline them.
json::object link_tls_settings(const config::move_link& settings,
                               std::string_view address) {
  if (address.starts_with("mqtt://") || address.starts_with("http://"))
    return {};
  json::object tls{{"cacertfile", settings.cacertfile},
                   {"certfile", settings.certfile},
                   {"keyfile", settings.keyfile},
                   {"server_name_indication", settings.server_name}};
  if (settings.tls_verify != config::server_verify::verify_peer)
    tls["verify"] = "verify_none";
  return tls;
}

json::object link_parameter(const config::move_link& settings) {
  return {{"topics", rules::sinks::to_array(settings.topics.texts)},
          {"api", settings.api},
          {"api_key", settings.api_key},
          {"ssl", link_tls_settings(settings, settings.api)}};
}

rules::sinks::definition link_part(subject of, json::object given) {
  given["description"] = "Made by [move] in the configuration file";
  given[of == subject::rule ? "id" : "name"] = link_rule_id;
  if (of != subject::rule)
    given["type"] = "mqtt";
  if (of == subject::action || of == subject::source)
    given["connector"] = link_rule_id;
  return rules::sinks::checked(of, std::move(given));
}

/// One connection keeps the order of messages even if a load balancer is in
/// front of the other broker. A short Keep Alive finds a dead node there soon.
rules::sinks::definition link_connector(const config::move_link& settings) {
  return link_part(subject::connector,
                   {{"server", settings.server},
                    {"username", settings.username},
                    {"password", settings.password},
                    {"clientid_prefix", settings.clientid_prefix},
                    {"origin", settings.clientid_prefix},
                    {"pool_size", 1},
                    {"keepalive", "10s"},
                    {"request_timeout", "10s"},
                    {"ssl", link_tls_settings(settings, settings.server)}});
}

} // namespace

bool filters_overlap(std::string_view a, std::string_view b) {
  const auto level_of = [](auto x) { return x.substr(0, x.find('/')); };
  const auto first = level_of(a);
  const auto second = level_of(b);
  if (first == "#" || second == "#")
    return true;
  if (first != second && first != "+" && second != "+")
    return false;
  a.remove_prefix(first.size());
  b.remove_prefix(second.size());
  if (a.empty() || b.empty())
    return a == b || a == "/#" || b == "/#";
  return filters_overlap(a.substr(1), b.substr(1));
}

std::shared_ptr<const link_options>
link_options_of(const config::move_link& settings) try {
  if (settings.server.empty()) {
    if (!settings.api.empty() || !settings.topics.texts.empty())
      throw bad_setting{"server: is missing; write the other broker's MQTT "
                        "listener as HOST:PORT, or remove the section"};
    return nullptr;
  }
  check_linked_topics(settings);
  if (const auto& prefix = settings.clientid_prefix;
      connectors::percent_encoded(prefix) != prefix)
    throw bad_setting{
      "clientid_prefix: must have only letters, digits, - and _"};
  return std::make_shared<const link_options>(
    link_options{connectors::mqtt_options_of(link_connector(settings).settings),
                 connectors::emqx_api_options(link_parameter(settings)),
                 settings.topics.texts});
} catch (const std::invalid_argument& wrong) {
  throw std::runtime_error{std::string{"[move] "} + wrong.what()};
}

void add_link_definitions(const config::move_link& settings,
                          std::vector<rules::sinks::definition>& to) {
  const auto link = link_options_of(settings);
  if (!link)
    return;
  for (const auto& other : to)
    if (other.id == link_id || other.id == link_rule_id)
      throw std::runtime_error{"[move] needs the name of the " + other.title()
                               + "; rename that"};
  std::string from;
  for (const auto& filter : link->topics)
    from += (from.empty() ? "\"" : ", \"") + filter + '"';
  to.push_back(link_connector(settings));
  to.push_back(link_part(
    subject::action,
    {{"parameters",
      {{"topic", "${topic}"},
       {"payload", "${payload}"},
       {"qos", "${qos}"},
       {"retain", "${flags.retain}"}}},
     {"resource_opts", {{"worker_pool_size", 1}, {"batch_time", "0ms"}}}}));
  to.push_back(
    link_part(subject::source, {{"parameters",
                                 {{"topic", link->probe_topic()},
                                  {"qos", 2},
                                  {"link", link_parameter(settings)}}}}));
  to.push_back(
    link_part(subject::rule,
              {{"sql", "SELECT topic, payload, qos, flags FROM " + from},
               {"actions", rules::sinks::to_array({std::string{link_id}})}}));
}

} // namespace troupe::server
