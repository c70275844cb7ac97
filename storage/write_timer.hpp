#pragma once
// Measures how long the disk takes for writes, including one that hangs.

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>

namespace troupe::storage {

struct write_times {
  std::uint64_t count = 0;             ///< of finished writes
  std::chrono::nanoseconds total{0};   ///< that those writes took
  std::chrono::nanoseconds pending{0}; ///< age of the running write; 0: none
};

/// One thread calls `begin` and `end` around each write. Any thread may `read`.
class write_timer {
public:
  using time_point = std::chrono::steady_clock::time_point;

  void begin(time_point now) {
    const std::lock_guard lock(mutex_);
    began_ = now;
  }
  void end(time_point now) {
    const std::lock_guard lock(mutex_);
    ++finished_.count;
    finished_.total += now - began_.value_or(now);
    began_.reset();
  }
  write_times read(time_point now) const {
    const std::lock_guard lock(mutex_);
    auto times = finished_;
    if (began_ && now > *began_)
      times.pending = now - *began_;
    return times;
  }

private:
  mutable std::mutex mutex_;
  write_times finished_;
  std::optional<time_point> began_;
};

} // namespace troupe::storage
