#pragma once
// Measures how quickly the other storing nodes answer.

#include "cluster/members/letters.hpp"
#include "cluster/members/node_messages.hpp"
#include "cluster/members/slow_node_policy.hpp"

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

namespace troupe::net {
class reactor;
} // namespace troupe::net

namespace troupe::cluster::members {

/// Makes and answers probes, and runs `peer_delays` and `slow_node_policy`. A
/// probe takes the way of a Raft message, through the consensus channel and a
/// reactor. The CPU time that this reactor uses meanwhile does not count as a
/// delay. Thread-safe.
class slow_node_watch {
public:
  /// @param threshold  see `peer_delays`. With 0, this node sends no probes.
  /// @param transport  outlives the node's reactors.
  slow_node_watch(std::chrono::milliseconds threshold, post& transport);

  /// Returns the probe to send to all storing nodes.
  std::optional<delay_probe> next_probe();
  /// @param on  answers the probe.
  void receive(net::reactor& on, links::node_id from, delay_probe probe);

  /// Call it once a second.
  void look(const cluster_view& view);
  /// For `node_report::late_peers`.
  std::vector<links::node_id> late_peers() const;
  /// Sets `is_slow` of each node.
  void describe(cluster_view& view) const;

private:
  const bool probes_;
  post& transport_;
  mutable std::mutex mutex_; ///< guards the members below
  std::uint32_t probes_sent_ = 0;
  peer_delays delays_;
  std::vector<links::node_id> late_peers_;
  slow_node_policy policy_;
};

} // namespace troupe::cluster::members
