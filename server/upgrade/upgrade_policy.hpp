#pragma once
// Decides whether an upgrade can be finalized. No I/O and no clock.

#include "shard/version_record.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::server {

/// What one member says about its versions.
struct member_versions {
  std::string node;
  bool answered = false;                 ///< the other fields need this
  base::cluster_version max_version = 0; ///< the highest one that it offers
  base::cluster_version data_version = 0;
};

enum class upgrade_state : std::uint8_t {
  current,    ///< No node that answers offers a newer version.
  blocked,    ///< Some node does, but another one is old or away.
  ready,      ///< All nodes offer the same newer version.
  finalizing, ///< The shards are logging the new version.
};
std::string_view to_string(upgrade_state state) noexcept;

struct upgrade_status {
  upgrade_state state = upgrade_state::current;
  /// The version that the cluster is moving to, or would move to.
  base::cluster_version target = 0;
  /// Whether an upgrade is open, and no node that answers has raised its data.
  bool can_roll_back = false;
  std::string text; ///< says what the operator can do next
};

upgrade_status assess_upgrade(const shard::version_record& record,
                              std::span<const member_versions> members);

} // namespace troupe::server
