#pragma once
// How many signing requests each device may still send.

#include "base/token_bucket.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <unordered_map>

namespace troupe::admin {

/// A rate limit that can excuse a request later. It remembers only the devices
/// with recent requests. Thread-safe.
class renewal_allowance {
public:
  using time_point = std::chrono::steady_clock::time_point;

  explicit renewal_allowance(base::token_rate rate)
    : period_(rate.per),
      cost_(rate.limits() ? rate.per / static_cast<std::int64_t>(rate.tokens)
                          : std::chrono::nanoseconds{}) {}

  /// Counts a request. @returns false if it exceeds the limit.
  bool admit(const std::string& device, time_point now) {
    const std::lock_guard lock(mutex_);
    if (now >= next_sweep_) {
      std::erase_if(full_at_,
                    [now](const auto& one) { return one.second <= now; });
      next_sweep_ = now + std::chrono::minutes{1};
    }
    auto& full_at = full_at_[device];
    const auto later = std::max(full_at, now) + cost_;
    if (later - now > period_)
      return false;
    full_at = later;
    return true;
  }

  /// For a request that the broker or the CA could not serve. A hundredth of it
  /// still counts, which limits a device that repeats it without a pause.
  void excuse(const std::string& device) {
    const std::lock_guard lock(mutex_);
    if (const auto found = full_at_.find(device); found != full_at_.end())
      found->second -= cost_ - cost_ / 100;
  }

private:
  std::chrono::nanoseconds period_;
  std::chrono::nanoseconds cost_; ///< of one request
  std::mutex mutex_;              ///< guards the members below
  /// When each device has its whole allowance again.
  std::unordered_map<std::string, time_point> full_at_;
  time_point next_sweep_{};
};

} // namespace troupe::admin
