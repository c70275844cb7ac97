#pragma once
// When the leader of a shard sends the commands in its outbox again.

#include "shard/records.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>

namespace troupe::actors {

/// In a cluster, a forwarded command or its confirmation is lost if a snapshot
/// replaces the replica that had it. The commands for a shard are sent again
/// when the oldest one stays unconfirmed. The pause doubles each time, because
/// repetitions pile up while the target has no leader. Not thread-safe.
class outbox_retry {
public:
  /// Whether to look at the outbox now. True once in each `interval`.
  bool is_check_due(shard::time_point now) noexcept {
    if (now < check_at_)
      return false;
    check_at_ = now + interval;
    return true;
  }

  /// Whether to send the commands for a shard again.
  /// @param oldest  the target shard, and its oldest unconfirmed command.
  bool is_stalled(shard::cursor oldest, shard::time_point now) {
    auto& target = targets_[oldest.shard];
    if (target.sequence != oldest.sequence)
      target = {oldest.sequence, interval, now};
    if (now - target.since < target.pause)
      return false;
    target.pause = std::min(2 * target.pause, pause_max);
    target.since = now;
    return true;
  }

private:
  static constexpr std::chrono::seconds interval{1};
  static constexpr std::chrono::seconds pause_max{32};

  struct progress {
    std::uint64_t sequence = 0;
    std::chrono::seconds pause{0};
    shard::time_point since{};
  };

  shard::time_point check_at_ = shard::time_point::min();
  std::map<std::uint16_t, progress> targets_;
};

} // namespace troupe::actors
