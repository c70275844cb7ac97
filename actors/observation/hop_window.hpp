#pragma once
// The hops of the last minute, and the slowest stage among them.

#include "actors/observation/hop_histogram.hpp"

#include <deque>
#include <functional>
#include <mutex>
#include <optional>

namespace troupe::actors {

/// The stages that a message passes, in their order.
inline constexpr std::array message_stages{hop::gate,        hop::proposal,
                                           hop::replication, hop::sync,
                                           hop::queue,       hop::written};

/// The 99th percentiles in microseconds, by `hop`; 0: there were no samples.
using hop_percentiles = std::array<std::int64_t, hop_names.size()>;
hop_percentiles p99_of(const hop_snapshots& hops) noexcept;
hop_snapshots hops_since(const hop_snapshots& earlier, hop_snapshots now);

/// The stage with the highest percentile, if any message has passed. Proposals
/// and replication wait for syncs, so the sync is named if it explains half.
std::optional<hop> slowest_stage(const hop_percentiles& p99_us) noexcept;

struct hop_report {
  hop_snapshots total{};  ///< since the start
  hop_snapshots recent{}; ///< of the last 50 to 60 seconds
};

/// Keeps earlier readings of the histograms, so that recent percentiles cost
/// the reactors nothing. Thread-safe.
class hop_window {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds length{60};
  static constexpr std::chrono::seconds step{10};

  /// Takes the log's totals. Each new sync counts with the mean of the new
  /// ones.
  void note_syncs(std::uint64_t count, std::chrono::nanoseconds total);
  /// Call it about once a second.
  /// @param read  returns the reactors' totals. It runs under the lock, so that
  ///              no reading is older than one that is kept.
  hop_report advance(time_point now,
                     const std::function<hop_snapshots()>& read);

private:
  struct reading {
    time_point at;
    hop_snapshots total;
  };

  std::mutex mutex_; ///< guards all other members
  std::deque<reading> readings_;
  hop_histogram syncs_;
  std::uint64_t sync_count_ = 0;
  std::chrono::nanoseconds sync_total_{0};
};

} // namespace troupe::actors
