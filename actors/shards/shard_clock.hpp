#pragma once
// The time of a shard, whose nodes have clocks of their own.

#include "protocol/types.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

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
  /// Like `shard_time`, for a moment in the past. This node's clock may have
  /// stood still since, which must not make that moment seem later.
  time_point past_shard_time(time_point here) const noexcept {
    for (const auto& step : steps_)
      if (here <= step.at)
        return here + std::min(step.ahead_before, ahead_);
    return shard_time(here);
  }
  /// Timers that have not been read from disk are due at `time_point::min()`.
  time_point node_time(time_point of_shard) const noexcept {
    return of_shard == time_point::min() ? of_shard : of_shard - ahead_;
  }
  /// By how much `shard_time(here)` is too late at most.
  std::chrono::milliseconds error(time_point here) const noexcept {
    if (!proven_at_)
      return {};
    return std::chrono::ceil<std::chrono::milliseconds>(
      ahead_ - std::min(ahead_, least_ahead(here)));
  }

  /// An entry got its time before it came here `now`.
  void take(time_point entry, time_point now) {
    ahead_ = std::max(ahead_, entry - now);
    note_step(now);
    if (!proven_at_ || entry - now >= least_ahead(now)) {
      proven_ahead_ = entry - now;
      proven_at_ = now;
    }
  }
  /// One of this node got it after it was proposed, too.
  void take_own(time_point entry, time_point proposed, time_point now) {
    constexpr std::chrono::milliseconds rounding{2};
    ahead_ = std::min(ahead_, entry - proposed + rounding);
    take(entry, now);
  }
  /// An idle shard has no entries, and its next one must not make the drift of
  /// all that time look like a pause. Call this several times a second.
  /// @param lead  see `message_clock::lead`.
  void follow_drift(time_point::duration lead) noexcept {
    const auto growth = lead - std::exchange(lead_, lead).value_or(lead);
    if (growth >= step_min || lead <= ahead_)
      return;
    const auto drift = std::min(growth, lead - ahead_);
    ahead_ += drift;
    settled_ahead_ += drift;
  }

private:
  /// A smaller gain of the shard's time is no sign of a pause.
  static constexpr std::chrono::milliseconds step_min{10};
  /// Two steady clocks differ in speed by at most one part in this many.
  static constexpr int drift_divisor = 1'000;

  struct clock_step {
    time_point at;
    time_point::duration ahead_before;
  };

  /// After a pause, a backlog of entries raises `ahead_` little by little.
  void note_step(time_point now) {
    using namespace std::chrono_literals;
    constexpr std::size_t steps_max = 16;
    if (!lead_ && proven_at_) // Without a message clock, any drift is possible.
      settled_ahead_ += (now - *proven_at_) / drift_divisor;
    settled_ahead_ = proven_at_ ? std::min(settled_ahead_, ahead_) : ahead_;
    if (ahead_ - settled_ahead_ < step_min)
      return;
    if (steps_.empty() || now - steps_.back().at > 100ms)
      steps_.push_back({now, settled_ahead_});
    steps_.back().at = now;
    if (steps_.size() > steps_max) { // The two oldest steps become one.
      steps_[0].at = steps_[1].at;
      steps_.erase(steps_.begin() + 1);
    }
    settled_ahead_ = ahead_;
  }

  time_point::duration least_ahead(time_point here) const noexcept {
    return proven_ahead_ - std::chrono::abs(here - *proven_at_) / drift_divisor;
  }

  time_point::duration ahead_{0};
  std::optional<time_point::duration> lead_; ///< as of the last `follow_drift`
  time_point::duration settled_ahead_{0};    ///< as of the last step
  std::vector<clock_step> steps_;            ///< ascending
  /// At `proven_at_`, the shard's time was at least this far ahead.
  time_point::duration proven_ahead_{0};
  std::optional<time_point> proven_at_;
};

} // namespace troupe::actors
