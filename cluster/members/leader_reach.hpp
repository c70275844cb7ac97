#pragma once
// Whether an edge node is cut off from a leader that other nodes reach.

#include "cluster/members/cluster_view.hpp"

#include <chrono>
#include <map>
#include <optional>

namespace troupe::cluster::members {

/// An edge node's lease proves only that it reaches the leader of shard 0. This
/// class finds the other leaders that it lacks. A leader counts only while a
/// third node still hears it: no node would serve the clients better if that
/// leader has died. The class has no clock and is not thread-safe.
class leader_reach {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Returns since when this node lacks a leader, if it does. Call it once a
  /// second.
  std::optional<time_point> look(const cluster_view& view, time_point now);

private:
  struct peer {
    time_point fine_at{}; ///< when it was last reached, or not needed
    unsigned looks_cut = 0;
  };
  std::map<links::node_id, peer> peers_;
};

} // namespace troupe::cluster::members
