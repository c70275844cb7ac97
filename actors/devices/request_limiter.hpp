#pragma once
// The rate limit for the shadow and job requests of each device.

#include "devices/options.hpp"

#include <chrono>
#include <string_view>

namespace troupe::actors {

/// Counts on one node, and remembers only the devices with recent requests.
/// Thread-safe.
class request_limiter {
public:
  explicit request_limiter(const devices::device_options& options);

  /// Counts a request. @returns false if it exceeds the limit.
  bool admit(std::string_view device,
             std::chrono::steady_clock::time_point now);
};

} // namespace troupe::actors
