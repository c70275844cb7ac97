#pragma once
// How long a node may serve clients without hearing from the others.

#include "actors/clients/fresh_claims.hpp"

#include <algorithm>
#include <chrono>
#include <optional>

namespace troupe::cluster::members {

/// A majority that answers a question vouches for the node for some time from
/// the moment it asked. The others end the node's life later than that: so
/// nobody serves its clients' sessions while it does. No clock of its own.
class lease {
public:
  using time_point = std::chrono::steady_clock::time_point;

  enum class standing : std::uint8_t {
    good,
    doubtful, ///< `good_until` has passed: nobody new is taken
    lost,     ///< no client may be served
  };

  /// @param span  for so long an answer counts.
  explicit lease(std::chrono::milliseconds span) : span_(span) {}

  /// Whether to ask, now. If so, it is taken for done.
  bool asks(time_point now) {
    if (now < ask_at_)
      return false;
    ask_at_ =
      now + std::min<std::chrono::milliseconds>(span_ / 8, most_between);
    return true;
  }
  /// A majority has answered what was asked at `asked`.
  void answered(time_point asked) {
    since_ = std::max(since_, asked);
    ever_ = true;
  }
  /// The node that grants leases is heard, so it is only slow, and will answer
  /// or be replaced. A good lease then stays good until shortly before its end.
  void hear_leader(time_point now) noexcept {
    if (now < good_until())
      patient_until_ = std::min(now + span_ / 4, since_ + span_ - last_claims);
  }
  /// Ends the lease now. The next answer starts a new one.
  void revoke() noexcept { ever_ = false; }
  /// Answers count as no newer than `since`, until this is called without it.
  void limit(std::optional<time_point> since) noexcept {
    limit_ = since.value_or(time_point::max());
  }
  bool is_limited() const noexcept { return limit_ != time_point::max(); }
  /// Whether the limit alone ends the lease.
  bool is_past_limit(time_point now) const noexcept {
    return now - span_ >= limit_;
  }
  /// When it stops being good, without another answer.
  time_point good_until() const noexcept {
    if (!ever_)
      return time_point::min();
    const auto half = std::min(since_, limit_) + span_ / 2;
    return is_limited() ? half : std::max(half, patient_until_);
  }
  standing at(time_point now) const noexcept {
    if (!ever_ || now - since_ >= span_ || is_past_limit(now))
      return standing::lost;
    return now >= good_until() ? standing::doubtful : standing::good;
  }

private:
  static constexpr std::chrono::milliseconds most_between{1'000};
  /// Claims must have stopped being fresh when the lease ends.
  static constexpr auto last_claims = 2 * actors::claim_is_fresh;

  std::chrono::milliseconds span_;
  time_point ask_at_ = time_point::min();
  time_point since_ = time_point::min();
  time_point limit_ = time_point::max();
  time_point patient_until_ = time_point::min();
  bool ever_ = false;
};

} // namespace troupe::cluster::members
