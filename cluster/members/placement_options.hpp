#pragma once
// The settings of one node that concern the placement of replicas.

#include <chrono>
#include <cstdint>
#include <string>

namespace troupe::cluster::members {

struct placement_options {
  std::string zone{};
  /// The bytes per second at which this node sends the snapshot of a move.
  std::uint64_t move_rate = std::uint64_t{32} << 20;
  /// A node that is away for so long loses its replicas; 0 means never. The
  /// value of the node that leads shard 0 counts.
  std::chrono::milliseconds replace_after = std::chrono::minutes{15};
  std::string site{}; ///< of this node; empty: it has none
  /// So many nodes of the standby site learn every shard. The value of the node
  /// that leads shard 0 counts.
  std::uint32_t standby_replicas = 3;
  /// This node keeps up to so much of its logs for standby nodes that lag.
  std::uint64_t standby_log_bytes = std::uint64_t{8} << 30;
};

} // namespace troupe::cluster::members
