#pragma once
// A shard's part in the gauges of its reactor.

#include "actors/observation/metrics.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <array>
#include <cstdint>

namespace troupe::actors {

/// Shards share their reactor's gauges, so each adds only its own changes.
class shard_gauges {
public:
  void update(const shard::shard_state_machine& state, metrics& numbers) {
    const std::array<std::int64_t, 6> now{
      static_cast<std::int64_t>(state.retained_count()),
      static_cast<std::int64_t>(state.delayed_count()),
      static_cast<std::int64_t>(state.stored_count()),
      static_cast<std::int64_t>(state.offline_count()),
      static_cast<std::int64_t>(state.backlog_bytes()),
      static_cast<std::int64_t>(state.resident_count())};
    count(numbers.retained, now[0] - shown_[0]);
    count(numbers.delayed, now[1] - shown_[1]);
    count(numbers.stored, now[2] - shown_[2]);
    count(numbers.offline_sessions, now[3] - shown_[3]);
    count(numbers.backlog_bytes, now[4] - shown_[4]);
    count(numbers.resident_rows, now[5] - shown_[5]);
    shown_ = now;
  }

private:
  std::array<std::int64_t, 6> shown_{};
};

} // namespace troupe::actors
