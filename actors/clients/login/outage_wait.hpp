#pragma once
// When a question is repeated that an ACL source has failed to answer.

#include <algorithm>
#include <chrono>
#include <optional>

namespace troupe::actors {

/// The attempts at one question. The pauses between them grow with the outage,
/// so that a short one ends quickly and a fleet does not flood a server that
/// starts. Callers pass the time.
class outage_wait {
public:
  using time_point = std::chrono::steady_clock::time_point;
  using duration = std::chrono::steady_clock::duration;

  static constexpr std::chrono::milliseconds pause_min{100};
  static constexpr std::chrono::milliseconds pause_max{5'000};

  /// An attempt has failed.
  /// @returns false if the first one failed `limit` ago or earlier.
  bool pause(time_point now, duration limit) noexcept {
    const auto since = failing_since_.value_or(now);
    if (now - since >= limit)
      return false;
    failing_since_ = since;
    const auto time =
      std::clamp<duration>((now - since) / 4, pause_min, pause_max);
    retry_at_ = std::min(now + time, since + limit);
    return true;
  }
  /// @returns true once when the pause is over.
  bool take_due_retry(time_point now) noexcept {
    if (!is_paused() || now < retry_at_)
      return false;
    retry_at_ = time_point::max();
    return true;
  }

  bool has_failed() const noexcept { return failing_since_.has_value(); }
  bool is_paused() const noexcept { return retry_at_ != time_point::max(); }
  time_point retry_at() const noexcept { return retry_at_; }

private:
  std::optional<time_point> failing_since_;
  time_point retry_at_ = time_point::max();
};

} // namespace troupe::actors
