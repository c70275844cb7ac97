#include "cli/import/emqx_exhooks.hpp"

#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"

#include <map>
#include <set>

namespace troupe::cli {

namespace {

void carry_exhook(import_draft& into, const import_files& from,
                  hocon_value entry) {
  const auto at = place_of(entry);
  const auto title = "the hook server " + text_or(entry.find("name"), "");
  if (std::erase_if(entry.members,
                    [](const hocon_member& member) {
                      return member.key == "auto_reconnect"
                             || member.key == "socket_options";
                    })
      != 0)
    into.leave_out(at, "auto_reconnect and socket_options are left out: each "
                       "node always reconnects to "
                         + title);
  const auto table = backend_table(server::chain_kind::exhook, from, entry);
  if (!table)
    return into.close_all(
      at, title + " may restrict clients, and cannot be carried over: "
            + table.error().message);
  into.add_hook_server(*table);
  note_tls_verification(into, entry);
  into.leave_out(
    at,
    title
      + " is called from the first start. Rules get the "
        "messages as it has changed them. It can lower their "
        "QoS only with allow_lower_qos = true; see docs/reference/hooks.md");
  if (into.has_incomplete_logins() || into.denies_the_rest())
    into.close_all(at, "some users, authenticators or ACL rules are not "
                       "carried over as they were, so "
                         + title
                         + " might admit other clients or topics than in EMQX");
}

/// Hooks of the same priority are called in the order of their loading, and
/// acl.conf has the priority -1.
/// @returns empty text if no position gives that order.
std::string position_of_exhooks(emqx4_conf& conf, const emqx4_access& access) {
  const auto priority =
    config::read_integer(text_or(conf.take("exhook.hook_priority"), "0"));
  if (!priority || *priority == -1)
    return {};
  for (const auto* key : {"auth_order", "acl_order"})
    if (text_or(conf.take(key), "").find("exhook") != std::string::npos)
      return {};
  const bool is_reordered =
    text_or(conf.take("auth_order"), "none") != "none"
    || text_or(conf.take("acl_order"), "none") != "none";
  const auto before = access.plugins_before_exhook;
  if (*priority < 0)
    return "last";
  if (access.plugins.empty()
      || (!is_reordered && (*priority > 0 || before == 0)))
    return "first";
  return *priority == 0 && before == access.plugins.size() ? "before_acl_file"
                                                           : "";
}

} // namespace

void import_emqx_exhooks(import_draft& into, const import_files& from,
                         const hocon_value* section) {
  if (section == nullptr)
    return;
  for (const auto& member : section->members)
    if (member.key != "servers")
      into.close_all(place_of(member.value),
                     "exhook." + member.key
                       + " is unknown, and may restrict clients");
  std::set<std::string> names;
  for (const auto* entry : enabled_entries(section->find("servers")))
    if (names.insert(text_or(entry->find("name"), "")).second)
      carry_exhook(into, from, *entry);
    else
      into.close_all(place_of(*entry), "two hook servers have the same name");
}

void import_emqx4_exhooks(import_draft& into, const import_files& from,
                          emqx4_conf& conf, const emqx4_access& access) {
  if (!access.exhook) {
    if (const auto* setting = conf.first_below("exhook.server.");
        setting != nullptr
        && access.plugins_known != emqx4_access::knowledge::listed)
      into.close_all(place_of(*setting),
                     "it is not known whether EMQX has loaded emqx_exhook: add "
                     "data/loaded_plugins to the command");
    return;
  }
  const auto position = position_of_exhooks(conf, access);
  if (position.empty())
    into.close_all(
      *access.exhook,
      "emqx_exhook stands between plugins or ACL rules in a way that this "
      "broker cannot express; choose the position of its servers");
  std::map<std::string, hocon_value> servers;
  for (const auto& setting : conf.take_rest("exhook.server.")) {
    auto dotted = setting.name;
    std::replace(dotted.begin(), dotted.end(), '.', ',');
    const auto path = config::read_text_list(dotted).texts;
    if (path.size() < 2)
      continue;
    auto& entry = servers.try_emplace(path.front(), object_from(*setting.value))
                    .first->second;
    put_at(entry, std::vector<std::string>(path.begin() + 1, path.end()),
           *setting.value);
  }
  if (servers.empty())
    into.close_all(*access.exhook,
                   "emqx_exhook may restrict clients, and its servers are "
                   "unknown: add etc/plugins/emqx_exhook.conf to the command");
  if (servers.size() > 1)
    into.leave_out(*access.exhook,
                   "the hook servers are called in the order of their names; "
                   "reorder their tables if EMQX calls them otherwise");
  for (auto& [name, entry] : servers) {
    entry.merge("name", text_from(entry, name));
    if (!position.empty())
      entry.merge("position", text_from(entry, position));
    if (const auto* action = conf.take("exhook.request_failed_action"))
      entry.merge("failed_action", *action);
    for (const std::string key :
         {"request_timeout", "auto_reconnect", "pool_size"})
      if (const auto* value = conf.take("exhook." + key))
        entry.merge(key, *value);
    carry_exhook(into, from, entry);
  }
}

} // namespace troupe::cli
