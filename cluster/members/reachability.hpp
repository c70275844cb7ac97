#pragma once
// Which nodes reach each other, and which of them should therefore lead.

#include "cluster/links/hello.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// What each node tells all others at `reachability::interval`, also while it
/// starts. Both lists are in ascending order.
struct heartbeat {
  std::vector<links::node_id> hears;   ///< Their heartbeats arrive.
  std::vector<links::node_id> reaches; ///< Those of them that hear the sender.
};

std::string encode(const heartbeat& message);
/// @throws shard::record_error  if the message is malformed.
heartbeat decode_heartbeat(std::span<const std::uint8_t> bytes);

/// A node that cannot reach a shard's leader can neither use that shard nor,
/// for shard 0, renew its lease. Raft elects no other leader as long as a
/// quorum follows the current one, so the leader has to yield to a node that
/// reaches more peers. This class finds such nodes within half of the node
/// timeout. It has no clock and is not thread-safe.
class reachability {
public:
  using time_point = std::chrono::steady_clock::time_point;

  struct decision {
    heartbeat to_send;
    /// The peers that reach all nodes that this node reaches, and more. The one
    /// that reaches most comes first.
    std::vector<links::node_id> better_leaders;
  };

  reachability(links::node_id self, std::chrono::milliseconds node_timeout);

  /// Returns how often `tick` must be called.
  std::chrono::milliseconds interval() const noexcept { return interval_; }

  void receive(links::node_id from, heartbeat message, time_point now);
  decision tick(time_point now);

private:
  struct peer {
    heartbeat last;
    time_point received_at;
    /// Rises with each tick at which the peer reaches more nodes than this one,
    /// and falls with each other tick, so a late heartbeat only delays a move.
    unsigned evidence = 0;
  };

  bool is_better(links::node_id number, const peer& candidate,
                 const heartbeat& own) const;

  links::node_id self_;
  std::chrono::milliseconds interval_;
  std::map<links::node_id, peer> peers_;
};

} // namespace troupe::cluster::members
