#pragma once
// Finds the storing nodes that lack CPU time or have lossy links.

#include "cluster/members/cluster_view.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace troupe::cluster::members {

/// Compares how long this node's peers take to answer. A peer is late only in
/// comparison with another one, so a node that is slow itself, or whose peers
/// are all busy, blames nobody. It has no clock and is not thread-safe.
class peer_delays {
public:
  /// @param threshold  a shorter round trip is never late.
  explicit peer_delays(std::chrono::milliseconds threshold)
    : threshold_(threshold) {}

  void answered(links::node_id from, std::chrono::nanoseconds round_trip);
  /// Returns `node_report::late_peers`. Call it once a second.
  std::vector<links::node_id> sample();

private:
  struct peer {
    std::optional<std::chrono::nanoseconds>
      longest{}; ///< since the last sample
    /// One for each second with an answer, so a pause of any length counts
    /// once.
    std::deque<std::chrono::nanoseconds> samples{};
    unsigned silent_seconds = 0;
  };

  std::chrono::milliseconds threshold_;
  std::map<links::node_id, peer> peers_;
};

/// A node is slow when most of the other storing nodes, and at least two,
/// report it as late. Every node decides that from the same reports, so the
/// alarm does not depend on the slow node. It has no clock and is not
/// thread-safe.
class slow_node_policy {
public:
  /// Call it once a second.
  void look(const cluster_view& view);
  bool is_slow(links::node_id node) const;

private:
  struct verdict {
    unsigned good_seconds = 0; ///< since it was last reported
    /// It doubles with each relapse, since a weak node may keep up for as long
    /// as it leads nothing.
    unsigned good_seconds_needed = 0;
  };
  std::map<links::node_id, verdict> verdicts_;
};

} // namespace troupe::cluster::members
