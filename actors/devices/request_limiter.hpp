#pragma once
// The rate limit for the shadow and job requests of each device.

#include "base/token_bucket.hpp"
#include "devices/options.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <unordered_map>

namespace troupe::actors {

/// Counts on one node, and remembers only the devices with recent requests.
/// Thread-safe.
class request_limiter {
public:
  using time_point = std::chrono::steady_clock::time_point;

  explicit request_limiter(const devices::device_options& options)
    : rate_{options.request_count, options.request_period} {}

  /// Counts a request. @returns false if it exceeds the limit.
  bool admit(std::string_view device, time_point now);
  /// The number of devices that it remembers.
  std::size_t size() const;

private:
  struct stripe {
    mutable std::mutex mutex; ///< guards the members below
    /// By the hash of the device's name.
    std::unordered_map<std::uint64_t, base::token_bucket> buckets;
    time_point next_sweep{};
  };

  base::token_rate rate_;
  std::array<stripe, 64> stripes_;
};

} // namespace troupe::actors
