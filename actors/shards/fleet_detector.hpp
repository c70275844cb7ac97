#pragma once
// Tells the traffic of a fleet from that of a few busy clients.

#include <array>
#include <chrono>
#include <cstdint>

namespace troupe::actors {

/// In a fleet, many clients each send rarely. A short delay then lets their
/// requests share writes and packets, and nobody sends less because of it. A
/// client that waits for each answer would only be slowed down. The caller
/// supplies the time. Not thread-safe.
class fleet_detector {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::milliseconds period{250};
  /// A source that returns within this time is waiting for its answers.
  static constexpr std::chrono::milliseconds repeat_max{50};
  /// So many requests of a period, and a quarter of all, must be those of a
  /// fleet.
  static constexpr std::uint32_t requests_min = 16;

  /// @param source  a hash of whoever sends the request.
  void note(std::uint64_t source, time_point now) noexcept {
    if (now >= period_ends_) {
      period_ends_ = now + period;
      requests_ = rare_requests_ = 0;
    }
    ++requests_;
    auto& last = recent_[source % recent_.size()];
    const bool repeats = last.source == source && now - last.at < repeat_max;
    last = {source, now};
    if (!repeats && ++rare_requests_ >= requests_min
        && 4 * rare_requests_ >= requests_)
      fleet_until_ = now + 2 * period;
  }
  bool sees_fleet(time_point now) const noexcept { return now < fleet_until_; }

private:
  struct last_request {
    std::uint64_t source = 0;
    time_point at{};
  };

  std::array<last_request, 1'024> recent_{};
  std::uint32_t requests_ = 0; ///< in this period, like the next one
  std::uint32_t rare_requests_ = 0;
  time_point period_ends_{};
  time_point fleet_until_ = time_point::min();
};

} // namespace troupe::actors
