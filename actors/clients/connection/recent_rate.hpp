#pragma once
// How often something has happened in the last few seconds.

#include <chrono>
#include <cstdint>
#include <utility>

namespace troupe::actors {

/// Counts in periods of two seconds, and averages over the current and the
/// previous one. Not thread-safe.
class recent_rate {
public:
  using time_point = std::chrono::steady_clock::time_point;

  void add(time_point now) noexcept {
    advance(now);
    ++current_;
  }
  double per_second(time_point now) const noexcept {
    auto later = *this;
    later.advance(now);
    const std::chrono::duration<double> span = period + (now - later.start_);
    return (later.previous_ + later.current_) / span.count();
  }

private:
  static constexpr std::chrono::seconds period{2};

  void advance(time_point now) noexcept {
    if (now - start_ < period)
      return;
    previous_ = std::exchange(current_, 0);
    start_ += period;
    if (now - start_ >= period) {
      previous_ = 0;
      start_ = now;
    }
  }

  time_point start_{}; ///< of the current period
  std::uint32_t previous_ = 0;
  std::uint32_t current_ = 0;
};

} // namespace troupe::actors
