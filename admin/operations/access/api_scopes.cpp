#include "admin/operations/access/api_scopes.hpp"

#include "config/text.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::admin {

namespace {

constexpr api_scope scopes[] = {
  {"connections", "Clients, their subscriptions and messages, groups, bans",
   route_scope::connections},
  {"publish", "Publishing messages, and sending requests to devices",
   route_scope::publish},
  {"data_integration", "Data rules, connectors, actions, sources and schemas",
   route_scope::data_integration},
  {"access_control", "MQTT users and ACL rules", route_scope::access_control},
  {"devices", "Registered devices with their shadows, jobs and firmware files",
   route_scope::devices},
  {"monitoring", "Metrics, alarms, traces and the log",
   route_scope::monitoring},
  {"cluster_operations", "Nodes and backups", route_scope::cluster_operations},
  {"system", "Listeners and changed settings", route_scope::system},
  {"audit", "The audit log", route_scope::audit},
  {"gateways",
   "Allows no call; accepted for compatibility with the keys of EMQX"},
  {"license",
   "Allows no call; accepted for compatibility with the keys of EMQX"},
  {default_scope, "All subjects above, as for a key without scopes"},
  {payloads_scope, "Lets a viewer see the payloads of messages", std::nullopt,
   true},
  {consume_scope, "Lets a publisher fetch and acknowledge messages of groups",
   std::nullopt, true},
  {response_topic_scope,
   "Lets a publisher choose the topic on which it reads a device's answer",
   std::nullopt, true},
};

} // namespace

std::span<const api_scope> api_scopes() { return scopes; }

std::string_view scope_name(route_scope scope) {
  for (const auto& x : scopes)
    if (x.routes == scope)
      return x.name;
  return {};
}

bool allows(const key_scopes& key, route_scope needed) {
  return !key || needed == route_scope::none
         || std::ranges::contains(*key, scope_name(needed))
         || std::ranges::contains(*key, default_scope);
}

bool lists_scope(const key_scopes& key, std::string_view name) {
  return key && std::ranges::contains(*key, name);
}

std::string read_scopes(std::string_view text, key_scopes& into) {
  if (text == "unset") {
    into.reset();
    return {};
  }
  std::vector<std::string> known;
  for (const auto& x : scopes)
    known.emplace_back(x.name);
  into.emplace();
  for (const auto& name : config::read_text_list(text).texts) {
    if (!std::ranges::contains(known, name))
      return "there is no scope "
             + server::printable(server::shortened(name, 64))
             + "; there are: " + print_scopes(known);
    if (!std::ranges::contains(*into, name))
      into->push_back(name);
  }
  return {};
}

std::string print_scopes(const key_scopes& x) {
  return x ? fmt::to_string(fmt::join(*x, ", ")) : "unset";
}

} // namespace troupe::admin
