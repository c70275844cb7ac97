#include "server/membership/compared_settings.hpp"

#include "cluster/links/setting_list.hpp"
#include "config/schema.hpp"

#include <algorithm>
#include <span>
#include <string_view>

namespace troupe::server {

namespace {

/// These are sent when a link is opened, so a reload must not change them.
constexpr std::string_view must_match[] = {
  // They decide which shard has a topic or a session.
  "shards.count",
  "shards.topic_keys",
  // A node must stop serving before the others declare it dead.
  "cluster.node_timeout",
  // A node that does not sync would count towards a quorum of disks.
  "durability.ack",
};

/// A name that ends with a dot stands for its whole section.
constexpr std::string_view should_match[] = {
  "allow_anonymous",
  "auth.acl.deny_action",
  "auth.certificate.",
  "auth.guard.",
  "auth.test_method",
  "auth.users.scram",
  "auth.users.unknown",
  "backup.keep",
  "backup.schedule",
  "cluster.election_timeout",
  "cluster.replace_after",
  "cluster.standby_max_lag",
  "cluster.standby_replicas",
  "delayed.",
  "durability.max_clock_jump",
  "durable.",
  "flapping_detect.",
  "mqtt.",
  "retainer.",
  "sys_topics.",
};

/// These are compared for each listener that both nodes have.
constexpr std::string_view should_match_in_listeners[] = {
  "enable_authn",
  "enable_authz",
  "fail_if_no_peer_cert",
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
    const auto key = setting.section.empty()
                       ? setting.name
                       : setting.section + '.' + setting.name;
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
  add_file("api_key.bootstrap_file", from.api_key.bootstrap_file);
  return list;
}

} // namespace troupe::server
