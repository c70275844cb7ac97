#include "server/membership/compared_settings.hpp"

#include "base/secrets.hpp"
#include "base/text_file.hpp"
#include "cluster/links/setting_list.hpp"
#include "config/schema.hpp"
#include "server/membership/compared_contents.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <sstream>
#include <stdexcept>
#include <string_view>

namespace troupe::server {

namespace {

/// These are sent when a link is opened, so a reload must not change them.
constexpr std::string_view must_match[] = {
  // A node must stop serving before the others declare it dead.
  "cluster.node_timeout",
  // A node that does not sync would count towards a quorum of disks.
  "durability.ack",
};

/// A name that ends with a dot stands for its whole section.
constexpr std::string_view should_match[] = {
  "allow_anonymous",
  "auth.acl.check_all_wills",
  "auth.acl.deny_action",
  "auth.acl.sees_delayed_prefix",
  "auth.acl.sees_rewritten_filter",
  "auth.certificate.",
  "auth.explicit_head_office",
  "auth.guard.",
  "auth.users.hashed_with",
  "auth.users.precedence",
  "auth.users.scram",
  "auth.users.unknown",
  "authorization.no_match",
  "auto_subscribe.",
  "backup.keep",
  "backup.schedule",
  "cluster.election_timeout",
  "cluster.replace_after",
  "cluster.standby_max_lag",
  "cluster.standby_replicas",
  "cluster.switch_will_hold",
  "delayed.",
  "devices.renewal.enable",
  "durability.max_clock_jump",
  "durable.",
  "flapping_detect.",
  "move.all_tenants",
  "move.clientid_prefix",
  "move.server",
  "move.topics",
  "mqtt.",
  "retainer.",
  "rewrite.",
  "sys_topics.",
};

/// These are compared for each listener that both nodes have.
constexpr std::string_view should_match_in_listeners[] = {
  "enable_authn",
  "enable_authz",
  "fail_if_no_peer_cert",
  "lenient",
  "max_packet_size",
  "max_qos_allowed",
  "mountpoint",
  "namespace",
  "peer_cert_as_clientid",
  "peer_cert_as_username",
  "retain_available",
  "shared_subscription",
  "strict_topics",
  "verify",
  "versions",
  "wildcard_subscription",
};

bool is_listed(std::span<const std::string_view> names, std::string_view key) {
  return std::any_of(names.begin(), names.end(), [&](std::string_view name) {
    return name.ends_with('.') ? key.starts_with(name) : key == name;
  });
}

std::string list_settings(const config::settings& from,
                          std::span<const std::string_view> keys,
                          std::span<const std::string_view> listener_keys) {
  std::string list;
  for (const auto& setting : config::schema()) {
    const auto key = setting.key();
    const bool listed = key.starts_with("listeners.")
                          ? is_listed(listener_keys, setting.path.back())
                          : is_listed(keys, key);
    if (!listed || setting.secret)
      continue;
    for (const auto& instance : config::instances(from, setting.section))
      cluster::links::add_setting(list, config::with_instance(key, instance),
                                  setting.toml(from, instance));
  }
  return list;
}

/// Adds a digest of the file's lines, without comments and empty lines.
/// @param only_names  takes the sorted first fields, because hashes have salts.
void add_file_digest(std::string& list, std::string_view name,
                     const std::string& path, bool only_names) try {
  if (path.empty())
    return;
  std::istringstream in{base::read_text_file(path, std::uint64_t{1} << 32)};
  std::string content;
  std::set<std::string> names;
  for (std::string line; std::getline(in >> std::ws, line);) {
    if (line.starts_with('#'))
      continue;
    if (only_names)
      names.insert(line.substr(0, line.find(':')));
    else
      content += line + '\n';
  }
  for (const auto& user : names)
    content += user + '\n';
  cluster::links::add_setting(
    list, name, base::to_hex(base::view(base::sha256(content))).substr(0, 12));
} catch (const std::runtime_error&) { // unreadable, or not UTF-8
  cluster::links::add_setting(list, name, "unknown");
}

std::string enabled_listener_names(const config::settings& from) {
  std::string names;
  for (const auto& setting : config::schema())
    if (setting.section.starts_with("listeners.") && setting.name == "enable")
      for (const auto& instance : config::instances(from, setting.section))
        if (setting.toml(from, instance) == "true")
          names += (names.empty() ? "" : ", ")
                   + config::with_instance(setting.section, instance);
  return '[' + names + ']';
}

} // namespace

std::string settings_that_must_match(const config::settings& from) {
  return list_settings(from, must_match, {});
}

std::string settings_that_should_match(const config::settings& from) {
  auto list = list_settings(from, should_match, should_match_in_listeners);
  // The paths may differ, but a node without the file admits other clients.
  const auto add_file = [&](std::string_view key, const std::string& path) {
    cluster::links::add_setting(list, key, path.empty() ? "not set" : "set");
  };
  add_file("auth.acl.file", from.auth_acl.file);
  add_file("auth.users.file", from.auth_users.file);
  add_file("auth.users.clientid_file", from.auth_users.clientid_file);
  add_file("api_key.bootstrap_file", from.api_key.bootstrap_file);
  list += contents_that_must_agree(from);
  if (from.cluster.site.empty())
    return list;
  // No client would reveal these differences before the standby site serves.
  add_file_digest(list, "the digest of auth.acl.file", from.auth_acl.file,
                  false);
  add_file_digest(list, "the digest of the names in auth.users.file",
                  from.auth_users.file, true);
  add_file_digest(list, "the digest of the names in auth.users.clientid_file",
                  from.auth_users.clientid_file, true);
  for (const auto section : backend_sections)
    cluster::links::add_setting(list, "the list of " + std::string{section},
                                backend_ids_of(from, section));
  const bool is_edge = from.cluster.role == config::node_role::edge;
  cluster::links::add_setting(
    list, is_edge ? "the list of edge listeners" : "the list of listeners",
    enabled_listener_names(from));
  if (!is_edge) {
    // A key command counts too, since it may supply the keys without a file.
    add_file("storage.encryption_key_file",
             from.storage.encryption_key_file
               + from.storage.encryption_key_command);
    add_file("backup.s3.bucket", from.backup_s3.bucket);
  }
  return list;
}

std::string without_settings(std::string list,
                             const std::vector<std::string>& keys) {
  list.insert(0, 1, '\n');
  for (const auto& key : keys)
    if (const auto at = list.find('\n' + key + " = "); at != list.npos)
      list.erase(at, list.find('\n', at + 1) - at);
  return list.substr(1);
}

} // namespace troupe::server
