#pragma once
// The time up to which a replica has everything that was acknowledged.

#include "shard/log/replicated_log.hpp"

#include <chrono>
#include <deque>
#include <optional>

namespace troupe::cluster::members {

/// A replica notes the time and asks its leader for the commit index. Once it
/// has applied that entry, which is on its disk by then, the noted time is its
/// recovery point. The class has no clock and is not thread-safe.
class recovery_point {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Whether to ask the leader now. If so, that counts as done.
  bool asks(time_point now);
  /// The log was committed up to `index` at some time after `asked_at`.
  void answered(time_point asked_at, shard::log_index index);
  void applied(shard::log_index index);

  std::optional<time_point> value() const noexcept { return value_; }

private:
  struct answer {
    time_point asked_at;
    shard::log_index index = 0;
  };

  std::deque<answer> awaited_; ///< the oldest first
  time_point ask_at_ = time_point::min();
  std::optional<time_point> value_;
};

} // namespace troupe::cluster::members
