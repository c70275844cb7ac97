#pragma once
// Adds the placement to a node's view of its cluster.

#include "cluster/members/cluster_view.hpp"
#include "cluster/members/node_list.hpp"
#include "cluster/members/placement.hpp"

#include <cstddef>

namespace troupe::actors {
class record_board;
} // namespace troupe::actors

namespace troupe::cluster::members {

/// Completes a view that `reports::describe` has filled in. Replicas that wait
/// for their deletion are left out, and no shard is missing afterwards.
void describe_placement(cluster_view& view, const actors::record_board& records,
                        const node_list& list);

/// Whether a starting node has to wait for its replicas of a shard.
/// @param storing  the number of storing members.
/// @param members  of the node's replica, or null if it has none.
/// @param founds   also wait until the other nodes have their replicas.
bool awaits_replica(const shard_placement& wanted, shard::node_id self,
                    std::size_t storing, const shard::log_members* members,
                    bool founds);

} // namespace troupe::cluster::members
