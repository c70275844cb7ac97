#include "admin/operations/api_scopes.hpp"

#include "config/text.hpp"
#include "server/text/text.hpp"

#include <algorithm>

namespace troupe::admin {

namespace {

constexpr api_scope scopes[] = {
  {"connections", "Clients, their subscriptions and messages, groups, bans",
   " clients clients_v2 sessions_count subscriptions topics mqtt groups "
   "messages banned "
   "troubles "},
  {"publish", "Publishing messages, and sending requests to devices",
   " publish "},
  {"data_integration", "Data rules, connectors, actions, sources and schemas",
   " rules rule_test rule_check rule_events connectors connectors_probe "
   "connector_types actions actions_probe actions_summary action_types sources "
   "sources_probe sources_summary source_types schema_registry "
   "schema_registry_external dead_letters bridges "},
  {"access_control", "MQTT users and ACL rules",
   " authentication authorization "},
  {"devices", "Registered devices with their shadows, jobs and firmware files",
   " devices device_kinds device_groups device_counts device_imports jobs "
   "files "},
  {"monitoring", "Metrics, alarms, traces and the log",
   " metrics stats monitor monitor_current prometheus alarms trace log "
   "certificates "},
  {"cluster_operations", "Nodes and backups",
   " nodes cluster load_rebalance backups "},
  {"system", "Listeners and changed settings", ""},
  {"audit", "The audit log", " audit "},
  {"gateways",
   "Allows no call; accepted for compatibility with the keys of EMQX", ""},
  {"license",
   "Allows no call; accepted for compatibility with the keys of EMQX", ""},
  {default_scope, "All subjects above, as for a key without scopes", ""},
  {payloads_scope, "Lets a viewer see the payloads of messages", "", true},
  {consume_scope, "Lets a publisher fetch and acknowledge messages of groups",
   "", true},
  {response_topic_scope,
   "Lets a publisher choose the topic on which it reads a device's answer", "",
   true},
};

bool has(const std::vector<std::string>& all, std::string_view name) {
  return std::find(all.begin(), all.end(), name) != all.end();
}

} // namespace

std::span<const api_scope> api_scopes() { return scopes; }

std::string_view scope_of(std::string_view path) {
  if (path == "/openapi.json" || path == "/api_key_scopes" || path == "/whoami"
      || path == "/logout")
    return {};
  if (path == "/clients/{clientid}/request")
    return "publish";
  path.remove_prefix(1);
  const auto word = ' ' + std::string{path.substr(0, path.find('/'))} + ' ';
  for (const auto& x : scopes)
    if (x.paths.find(word) != std::string_view::npos)
      return x.name;
  return "system";
}

bool allows(const key_scopes& key, std::string_view path) {
  if (!key)
    return true;
  const auto needed = scope_of(path);
  return needed.empty() || has(*key, needed) || has(*key, default_scope);
}

bool lists_scope(const key_scopes& key, std::string_view name) {
  return key && has(*key, name);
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
    if (!has(known, name))
      return "there is no scope "
             + server::printable(server::shortened(name, 64))
             + "; there are: " + print_scopes(known);
    if (!has(*into, name))
      into->push_back(name);
  }
  return {};
}

std::string print_scopes(const key_scopes& x) {
  if (!x)
    return "unset";
  std::string text;
  for (const auto& name : *x)
    text += (text.empty() ? "" : ", ") + name;
  return text;
}

} // namespace troupe::admin
