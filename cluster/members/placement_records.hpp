#pragma once
// The records of the cluster metadata that concern the placement.

#include "actors/routing/metadata/record_board.hpp"
#include "base/result.hpp"
#include "cluster/members/placement_policy.hpp"
#include "cluster/members/zone_ranks.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// Each node writes its `cluster.zone` under this key, even if that is empty.
std::string zone_key(shard::node_id node);
/// A node writes this record when it is drained, and erases it when it is not.
std::string drained_key(shard::node_id node);

/// Returns nothing if every storing node has every shard.
std::optional<placement> read_placement(const actors::record_board& records);

zone_ranks read_zone_ranks(const actors::record_board& records);
/// The rank of each node that has written its zone. The result is empty in a
/// cluster without leader zones.
std::map<shard::node_id, std::uint32_t>
read_node_ranks(const actors::record_board& records);

/// Returns what the records say about `members` and about the other nodes that
/// `current` names, which are leaving. All of them count as running.
std::vector<node_condition>
read_conditions(const actors::record_board& records, const placement& current,
                const std::vector<shard::node_id>& members);

/// Sets the number of replicas and waits for the commit, so a reactor must not
/// call it.
/// @param everywhere  describes a cluster that has no placement yet, and has
///                    the new number of replicas.
base::result<void> write_replica_count(actors::record_board& records,
                                       const placement& everywhere);

} // namespace troupe::cluster::members
