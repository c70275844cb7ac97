#pragma once
// The rate limit that all uploads of firmware files to one node share.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <mutex>

namespace troupe::admin {

/// Parts get their turns in the order in which they ask. Thread-safe.
class upload_pacer {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Returns the time at which a part of this size may be written.
  time_point reserve(std::uint64_t bytes, std::uint64_t bytes_per_s,
                     time_point now) {
    const std::lock_guard lock(mutex_);
    const auto turn = std::max(free_at_, now);
    free_at_ = turn
               + std::chrono::microseconds{
                 static_cast<std::int64_t>(bytes * 1'000'000 / bytes_per_s)};
    return turn;
  }

private:
  std::mutex mutex_;
  time_point free_at_{};
};

} // namespace troupe::admin
