#pragma once
// Decides what a node does about full and stalled disks in its cluster.

#include "cluster/members/cluster_view.hpp"

#include <cstdint>
#include <optional>

namespace troupe::cluster::members {

/// Whether a node's disk is full, and one of its shards has no majority without
/// such nodes.
bool lacks_space(const cluster_view& view);

/// Whether more than half of the voters of each shard are running.
bool majority_is_up(const cluster_view& view);

struct cluster_space {
  /// What a quorum of each shard of this node has free. On an edge node, all
  /// shards count.
  std::uint64_t quorum_free_bytes = 0;
  /// The least that any quorum has, or a full disk that is still written.
  std::uint64_t limiting_free_bytes = 0;
};

/// A node counts for five minutes after its last report, so that a restart
/// changes no quota. Returns nothing if no shard has a quorum of such nodes.
std::optional<cluster_space> space_of(const cluster_view& view);

enum class participation : std::uint8_t {
  serving,
  /// The node still replicates, so that it can hand over its leadership, and
  /// the sessions of its clients if it cannot keep them.
  leaving,
  /// The node's replicas exchange no messages, so nothing new reaches its disk.
  suspended,
};

/// A node with a full or stalled disk suspends its replicas while each of its
/// shards has a majority without it. It returns when its disk recovers, or when
/// the others need it. Quorums stay the same, so no decision here can lose
/// acknowledged data. The class has no clock and is not thread-safe.
class disk_policy {
public:
  /// Call it once a second, with this node's newest report in the view.
  /// @param catching_up_helps  see `node_storage::recovers_by_catching_up`.
  participation decide(const cluster_view& view,
                       bool catching_up_helps = false);
  /// Whether this node refuses new stored data. One late report does not cause
  /// that. Call it once a second.
  bool refuses_writes(const cluster_view& view);

private:
  participation enter(participation next) noexcept;

  participation current_ = participation::serving;
  bool catches_up_ = false; ///< It serves only to free its disk.
  unsigned calls_in_state_ = 0;
  unsigned calls_disagreeing_ = 0;   ///< in a row, that favor a change
  unsigned calls_lacking_space_ = 0; ///< in a row
};

} // namespace troupe::cluster::members
