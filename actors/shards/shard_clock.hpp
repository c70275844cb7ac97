#pragma once
// The time of a shard, whose nodes have clocks of their own.

#include "protocol/types.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::actors {

/// Nodes of a cluster agree on the time when they start, and then go by steady
/// clocks, which are not quite as fast as each other. Each entry has the time
/// at which its leader took it, and the shard's time goes on from there,
/// whoever leads: so it is known here how much that is ahead of this node's
/// clock. A node that is alone has the shard's time.
class shard_clock {
public:
  using time_point = protocol::time_point;

  time_point shard_time(time_point here) const noexcept {
    return here + ahead_;
  }
  time_point node_time(time_point of_shard) const noexcept {
    return of_shard - ahead_;
  }

  /// An entry got its time before it came here `now`.
  void take(time_point entry, time_point now) noexcept {
    ahead_ = std::max(ahead_, entry - now);
  }
  /// One of this node got it after it was proposed, too.
  void take_own(time_point entry, time_point proposed,
                time_point now) noexcept {
    constexpr std::chrono::milliseconds rounding{2};
    ahead_ = std::min(ahead_, entry - proposed + rounding);
    take(entry, now);
  }

private:
  time_point::duration ahead_{0};
};

} // namespace troupe::actors
