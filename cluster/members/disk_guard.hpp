#pragma once
// Keeps a full or slow disk of this node from hurting the other nodes.

#include "cluster/members/disk_policy.hpp"
#include "cluster/members/letters.hpp"
#include "cluster/members/slow_disk_detector.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::cluster::members {

/// Measures the node's disk for its report, and carries out what `disk_policy`
/// decides. One thread uses it, except for `drops`.
class disk_guard {
public:
  disk_guard(std::chrono::milliseconds slow_threshold,
             std::chrono::milliseconds node_timeout);

  /// Takes a sample of the write latency. Call it once a second.
  void measure(actors::shared_state& node);
  disk_report report(const actors::shared_state& node) const;
  /// Call it once a second, after the view has received this node's report.
  void act(actors::shared_state& node, const cluster_view& view);

  /// Whether a peer message of a shard is to be dropped. Any thread.
  bool drops(letter_kind kind, bool is_outgoing) const noexcept {
    if (!is_suspended() || !belongs_to_shard(kind))
      return false;
    return is_withdrawn_.load(std::memory_order_relaxed)
           || (belongs_to_replica(kind)
               && !(is_outgoing && kind == letter_kind::proposal));
  }

private:
  bool is_suspended() const noexcept {
    return participation_.load(std::memory_order_relaxed)
           == participation::suspended;
  }

  bool probes_;
  std::uint64_t log_groups_ = 0; ///< at the last sample
  slow_disk_detector detector_;
  disk_policy policy_;
  std::atomic<participation> participation_{participation::serving};
  std::atomic<bool> is_withdrawn_{false}; ///< the node serves no clients
};

} // namespace troupe::cluster::members
