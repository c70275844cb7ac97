#pragma once
// How long the entries of one reactor take from their proposal to their
// outcome.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Divides that time into what the network and the disks need in any case, and
/// the rest, in which the entry queues for a processor. The caller supplies the
/// time. Not thread-safe.
class commit_times {
public:
  using time_point = std::chrono::steady_clock::time_point;
  using duration = time_point::duration;
  /// A base is the shortest time in the current period and the one before.
  static constexpr std::chrono::seconds period{10};

  /// A shorter base is mostly the time of processors.
  static constexpr std::chrono::milliseconds slow_base{1};

  /// @param sample_max  limits what one slow entry adds to `queueing`.
  commit_times(std::size_t shards, duration sample_max)
    : shards_(shards),
      sample_max_(sample_max) {}

  void grow(std::size_t shards) { shards_.resize(shards); }
  void add(std::uint16_t shard, duration took, time_point now) noexcept {
    auto& its = shards_[shard];
    if (now >= its.period_ends) {
      its.base = std::exchange(its.shortest, took);
      its.period_ends = now + period;
    }
    its.shortest = std::min(its.shortest, took);
    its.base = std::min(its.base, took);
    // On a slow disk, an entry also waits for the write that is under way.
    const auto needed = is_slow(shard) ? 2 * its.base : its.base;
    queueing_ +=
      (std::clamp(took - needed, duration{0}, sample_max_) - queueing_) / 16;
  }
  /// Whether even the shard's quickest commits wait for disks or the network.
  bool is_slow(std::uint16_t shard) const noexcept {
    return base(shard) >= slow_base;
  }
  /// 0 before the shard's first entry.
  duration base(std::uint16_t shard) const noexcept {
    return shards_[shard].base;
  }
  /// A moving average over all shards.
  duration queueing() const noexcept { return queueing_; }

private:
  struct shard_times {
    duration base{0};
    duration shortest = duration::max();
    time_point period_ends = time_point::min();
  };

  std::vector<shard_times> shards_;
  duration sample_max_;
  duration queueing_{0};
};

} // namespace troupe::actors
