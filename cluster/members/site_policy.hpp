#pragma once
// Decides which nodes learn the shards, and the steps of a switchover (ADR 44).

#include "cluster/members/node_list.hpp"
#include "cluster/members/placement.hpp"
#include "cluster/members/placement_policy.hpp"
#include "cluster/members/site_record.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

namespace troupe::cluster::members {

/// After a switchover, each shard has so many voters.
inline constexpr std::size_t switch_voters = 3;

/// The members of a cluster by their sites.
struct site_layout {
  site_record record{};
  // The storing nodes that are not leaving, in ascending order:
  std::vector<shard::node_id> active{};
  std::vector<shard::node_id> standby{};
  /// All nodes of the standby site, also edge nodes and leaving ones.
  std::set<std::uint32_t> standby_nodes{};

  static site_layout of(const site_record& sites, const node_list& list);

  bool is_standby(shard::node_id node) const {
    return standby_nodes.contains(static_cast<std::uint32_t>(node));
  }
};

/// What the leader of shard 0 knows beyond the layout.
struct site_conditions {
  std::size_t standby_replicas = switch_voters;
  std::set<shard::node_id> away{};
  /// The nodes that have caught up in all shards since the switchover began.
  std::set<shard::node_id> prepared{};
  /// These standby nodes are learners only if there are too few others.
  std::set<shard::node_id> lost{};
};

/// Finds the standby nodes that a spare one should replace. The absence of the
/// whole site does not count, or the first nodes to return would replace the
/// others. The caller supplies the time.
class learner_losses {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Returns `site_conditions::lost`. Call it for each planning.
  /// @param replace_after  0 means never.
  std::set<shard::node_id> look(const placement& current,
                                const site_layout& layout,
                                const std::vector<node_condition>& nodes,
                                std::chrono::milliseconds replace_after,
                                time_point now);

private:
  std::optional<time_point> site_heard_since_;
};

/// Returns `current` with the learners that the phase needs, and with the
/// shards whose votes should change their site now.
placement plan_sites(placement current, const site_layout& layout,
                     const site_conditions& conditions);

/// Returns the record of the next phase, or the same one while it has to wait.
/// @param current  a placement that `plan_sites` leaves as it is.
site_record advance_switch(const placement& current, const site_layout& layout,
                           const site_conditions& conditions);

} // namespace troupe::cluster::members
