#pragma once
// Decides from the duration of its writes whether this node's disk is slow.

#include "cluster/members/disk_report.hpp"
#include "storage/write_timer.hpp"

#include <chrono>

namespace troupe::cluster::members {

/// A disk is slow after three slow samples in a row, and stalled when its
/// writes have taken a quarter of the node timeout for about as long as a lease
/// lasts. Either state ends after ten faster samples in a row. Counting samples
/// instead of time keeps a pause of the whole process from looking like a slow
/// disk. The class has no clock and is not thread-safe.
class slow_disk_detector {
public:
  /// @param threshold  with 0, the disk is never slow or stalled.
  slow_disk_detector(std::chrono::milliseconds threshold,
                     std::chrono::milliseconds node_timeout);

  /// Takes the log writer's totals. Call it once a second.
  void sample(const storage::write_times& writes);

  /// One of `ok`, `slow` and `stalled`.
  disk_state state() const noexcept;
  /// The duration of a write in the last sample.
  std::chrono::nanoseconds latency() const noexcept { return latency_; }

private:
  /// A condition that changes only after several samples in a row disagree.
  struct level {
    std::chrono::nanoseconds threshold;
    unsigned samples_to_enter;
    bool active = false;
    unsigned disagreeing = 0;

    void sample(std::chrono::nanoseconds latency) noexcept;
  };

  level slow_;
  level stalled_;
  storage::write_times previous_;
  std::chrono::nanoseconds finished_mean_{0}; ///< when writes last finished
  std::chrono::nanoseconds latency_{0};
};

} // namespace troupe::cluster::members
