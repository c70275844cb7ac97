#pragma once
// Decides whether the only shard can be split, and tells what that gives up.

#include "base/result.hpp"
#include "cluster/members/cluster_view.hpp"

#include <chrono>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace troupe::server {

/// A member of a hashing group, with its oldest unacknowledged message.
struct busy_member {
  std::uint64_t sequence = 0;
  std::string group; ///< `$share/NAME/FILTER`
  std::string client_id;

  friend auto operator<=>(const busy_member&, const busy_member&) = default;
};
/// A member that keeps its oldest message for so long counts as hung.
inline constexpr std::chrono::seconds split_member_timeout{3};

/// What a split moves or changes.
struct split_contents {
  std::uint64_t sessions = 0;
  std::uint64_t retained_messages = 0;
  std::uint64_t delayed_messages = 0;
  std::uint64_t devices = 0;
  std::uint64_t streams = 0;
  std::uint64_t groups = 0;
  std::uint64_t actions = 0;
};

/// What one node reports before a split.
struct split_readiness {
  std::string node;
  bool answered = false; ///< the other fields need this
  std::uint64_t needed_bytes = 0;
  std::uint64_t spare_bytes = 0; ///< free beyond `storage.low_space`
  bool runs_backup = false;
};

/// Refuses a number of shards or topic keys that no split can have.
base::result<void> check_split_request(std::int64_t shards,
                                       const std::vector<std::string>& keys);
/// Refuses a split while a node is missing, or while replicas or sites change.
base::result<void>
check_split_members(const cluster::members::cluster_view& view);
base::result<void> check_split_readiness(std::span<const split_readiness> all);
/// Refuses a split after which parked records or a hung member would hold up
/// the newer messages of all other destinations or members.
base::result<void>
check_split_receivers(const std::set<std::string>& parked_actions,
                      const std::set<busy_member>& hung);

/// How long acknowledgements pause on a small machine.
std::chrono::seconds estimate_split_pause(const split_contents& contents);
/// What is different afterwards, except for the order, as sentences.
/// @param receipts_max  `devices.max_receipts`.
std::vector<std::string> changes_by_split(const split_contents& contents,
                                          std::size_t shards,
                                          std::uint64_t receipts_max);
/// The cases in which several shards with these keys no longer keep the order.
std::vector<std::string> order_lost_by_split(bool has_keys, bool is_cluster);

} // namespace troupe::server
