#pragma once
// Decides where the replicas of the shards go next.

#include "cluster/members/placement.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// What the policy knows about a storing node. A node that a placement names
/// and that has no condition counts as a leaving node that is down.
struct node_condition {
  shard::node_id node = shard::node_id::none;
  std::string zone{};
  bool is_leaving = false;
  /// The node has run at least once, so `zone` is known.
  bool has_started = true;
  bool is_up = true;
  std::chrono::milliseconds away_for{0}; ///< 0 while it is up
  bool is_drained = false;
  bool has_faulty_disk = false;
  std::uint32_t rank = 0; ///< of its zone; see `zone_ranks`
};

namespace placement_limits {
/// A shard with fewer replicas gets them at once, and not by moves.
inline constexpr std::size_t replicas_min = 3;
/// A reactor sends four snapshots at once, and one is left for lagging nodes.
inline constexpr std::size_t moves_max = 3;
/// A move is abandoned when its target has been away for so long.
inline constexpr std::chrono::seconds abandon_after{10};
/// The first placement waits so long for nodes that have not started.
inline constexpr std::chrono::seconds founding_wait{30};
} // namespace placement_limits

/// Returns `current` with the moves that should begin or be abandoned now. The
/// aims are, in this order: the right number of replicas on nodes that stay,
/// different zones, better ranks, and even counts. A replica moves only if that
/// serves one of them. The result depends on the arguments alone.
/// @param replace_after  A node that is away for so long loses its replicas; 0
///                       means never.
placement plan_placement(placement current,
                         const std::vector<node_condition>& nodes,
                         std::chrono::milliseconds replace_after);

} // namespace troupe::cluster::members
