#pragma once
// The rate limit for the shadow and job requests of each device.

#include "base/token_bucket.hpp"
#include "devices/options.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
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

  /// A client that acts for others may exceed the limits of this many devices.
  static constexpr std::uint64_t reserve_factor = 100;

  struct sender {
    std::string_view tenant{};
    std::string_view client_id{};
    bool serves_others = false; ///< It sends requests for other devices.
  };

  /// Counts a request that can be refused.
  /// @returns false if it exceeds the limit.
  bool admit(std::string_view device, time_point now);
  /// Counts a request that is served in any case. Each sender has its own rate
  /// for a device. A pause would also hold up the other devices of a gateway,
  /// so the excess of such a sender is only limited by its reserve.
  /// @returns nullopt within the limit, or else when the sender may go on.
  std::optional<time_point> charge(const sender& from, std::string_view device,
                                   time_point now);
  /// The number of devices that it remembers.
  std::size_t size() const;

private:
  struct stripe {
    mutable std::mutex mutex; ///< guards the members below
    /// By the hash of the device's name.
    std::unordered_map<std::uint64_t, base::token_bucket> buckets;
    time_point next_sweep{};
  };

  /// Takes a token, or borrows one. The debt is at most one token, so a client
  /// does not pay for what its earlier connections have sent.
  /// @returns when the debt is paid; `now` if there is none.
  time_point take(std::string_view key, base::token_rate rate, bool may_borrow,
                  time_point now);

  base::token_rate rate_;
  std::array<stripe, 64> stripes_;
};

} // namespace troupe::actors
