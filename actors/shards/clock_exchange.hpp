#pragma once
// Carries the node's `message_clock` in the frames and requests of feeds.

#include "actors/shards/shard_access.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::actors {

/// Returns the time for a peer, in microseconds since 1970.
inline std::int64_t time_for_peers(const shard_access& access) {
  auto& node = access.here().shared();
  // A shard's time may have got ahead before the nodes shared a clock.
  const auto now =
    std::max(access.here().message_now(), access.state().last_time());
  const auto ms = node.times->to_stored(now);
  return ms * 1'000
         + (now - node.times->from_stored(ms)) / std::chrono::microseconds{1};
}

/// Only a shard's leader can move the clock far, so that a broken clock on
/// another node expires nothing early. Other nodes can if the wall clock
/// agrees.
inline void hear_time(reactor& on, std::int64_t time_us, bool is_of_leader) {
  constexpr std::chrono::milliseconds step_max{5'000};
  if (time_us <= 0)
    return;
  const auto theirs = on.shared().times->from_stored(time_us / 1'000)
                      + std::chrono::microseconds{time_us % 1'000};
  const auto ours = on.message_now();
  if (theirs > ours
      && (is_of_leader || theirs - ours <= step_max
          || time_us / 1'000
               <= on.shared().options.world.wall_ms() + step_max.count()))
    on.shared().message_clock.hear(theirs, on.exact_now());
}

} // namespace troupe::actors
