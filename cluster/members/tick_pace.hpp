#pragma once
// How often the replicas of a reactor hear that time has passed.

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::cluster::members {

/// What a cluster without work costs is its wake-ups. So replicas that had
/// nothing to do for some ticks *rest*: they get several ticks at
/// once, which make one heartbeat. No clock of its own.
class tick_pace {
public:
  using time_point = std::chrono::steady_clock::time_point;

  tick_pace(std::chrono::milliseconds tick, std::uint32_t election_ticks,
            time_point now)
    : tick_(tick),
      period_(tick * std::min(election_ticks / 3, most_at_once)),
      stirred_(now),
      woke_(now),
      ticked_(now) {}

  /// Something is under way, or amiss. @returns whether that ends a rest.
  bool stir(time_point now) noexcept {
    const bool rested = rests(now);
    stirred_ = now;
    if (rested)
      woke_ = now;
    return rested;
  }
  bool rests(time_point now) const noexcept {
    return period_ > tick_ && now - stirred_ >= period_;
  }
  /// Since the last rest.
  auto awake_for(time_point now) const noexcept { return now - woke_; }
  void ticked(time_point now) noexcept { ticked_ = now; }

  // ---- at rest --------------------------------------------------------------
  /// A little early, as timers round up.
  time_point next() const noexcept { return ticked_ + period_ - tick_ / 10; }
  /// Whether a reactor that is awake anyway does not wait for `next`. So nodes
  /// fall into step, and heartbeats travel with the answers to others.
  bool is_near(time_point now) const noexcept {
    return now - ticked_ >= period_ / 2;
  }
  bool was_paused(time_point now) const noexcept {
    return is_overdue(ticked_, now);
  }
  /// Whether a leader has missed a heartbeat even if it rests. Elections need
  /// single ticks: else the followers' timeouts would end at once too often.
  bool is_overdue(time_point heard, time_point now) const noexcept {
    return now - heard > period_ + tick_;
  }

private:
  static constexpr std::uint32_t most_at_once = 3;

  std::chrono::milliseconds tick_;
  std::chrono::milliseconds period_;
  time_point stirred_;
  time_point woke_;
  time_point ticked_;
};

} // namespace troupe::cluster::members
