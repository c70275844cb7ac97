#pragma once
// When the leader of a shard sends the commands in its outbox again.

#include "shard/records.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstdint>
#include <limits>
#include <map>

namespace troupe::actors {

/// In a cluster, a forwarded command or its confirmation is lost if a snapshot
/// replaces the replica that had it. The commands for a shard are sent again
/// when the oldest one stays unconfirmed. The pause doubles each time, because
/// repetitions pile up while the target has no leader.
///
/// The target may also be merely slow, and a repetition of the whole outbox
/// would then make it slower, until it never catches up. So only the oldest
/// commands are repeated. The rest follow if exactly these are confirmed.
/// Not thread-safe.
class outbox_retry {
public:
  static constexpr std::uint64_t first_repeated_max = 1'024;

  /// Whether to look at the outbox now. True once in each `interval`.
  bool is_check_due(shard::time_point now) noexcept {
    if (now < check_at_)
      return false;
    check_at_ = now + interval;
    return true;
  }

  /// The commands for a shard that have a lower sequence are to be sent again.
  /// @param oldest  the target shard, and its oldest unconfirmed command.
  std::uint64_t end_of_repetition(shard::cursor oldest, shard::time_point now) {
    assert(oldest.sequence != 0);
    auto& target = targets_[oldest.shard];
    if (target.sequence != oldest.sequence) {
      const bool is_rest_lost = oldest.sequence == target.repeated_end;
      target = {oldest.sequence, interval, now};
      if (is_rest_lost)
        return std::numeric_limits<std::uint64_t>::max();
    }
    if (now - target.since < target.pause)
      return 0;
    target.pause = std::min(2 * target.pause, pause_max);
    target.since = now;
    target.repeated_end = oldest.sequence + first_repeated_max;
    return target.repeated_end;
  }

private:
  static constexpr std::chrono::seconds interval{1};
  static constexpr std::chrono::seconds pause_max{32};

  struct progress {
    std::uint64_t sequence = 0;
    std::chrono::seconds pause{0};
    shard::time_point since{};
    std::uint64_t repeated_end = 0;
  };

  shard::time_point check_at_ = shard::time_point::min();
  std::map<std::uint16_t, progress> targets_;
};

} // namespace troupe::actors
