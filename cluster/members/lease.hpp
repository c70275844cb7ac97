#pragma once
// How long a node may serve clients without hearing from the others.

#include "actors/clients/login/fresh_claims.hpp"

#include <algorithm>
#include <chrono>
#include <optional>

namespace troupe::cluster::members {

/// The time that the steady clock has missed according to another clock, as in
/// a paused virtual machine.
class missed_time {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// @param lead  how far the other clock is ahead of the steady one.
  void note(time_point now, time_point::duration lead) noexcept {
    const auto step = lead - lead_.value_or(lead);
    lead_ = lead;
    if (step < step_min)
      return;
    sum_ += step;
    noted_at_ = now;
  }
  /// Forgets the sum if all of it was missed before `since`.
  void restart(time_point since) noexcept {
    if (since >= noted_at_)
      sum_ = {};
  }
  time_point::duration sum() const noexcept { return sum_; }

private:
  /// A smaller step is drift or rounding.
  static constexpr std::chrono::milliseconds step_min{10};

  std::optional<time_point::duration> lead_;
  time_point::duration sum_{0};
  time_point noted_at_ = time_point::min();
};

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
    by_wall_.restart(asked);
    by_peers_.restart(asked);
  }
  /// Takes the leads of the wall clock and of the peers' clock over the steady
  /// clock. What that has missed counts, because the others have counted it.
  void compare_clocks(time_point now, time_point::duration wall,
                      time_point::duration peers) noexcept {
    by_wall_.note(now, wall);
    by_peers_.note(now, peers);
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
    const auto patient = std::min(patient_until_, end() - last_claims);
    return is_limited() ? half : std::max(half, patient);
  }
  standing at(time_point now) const noexcept {
    if (!ever_ || now >= end() || is_past_limit(now))
      return standing::lost;
    return now >= good_until() ? standing::doubtful : standing::good;
  }

private:
  /// Half of the span always remains, so that a node whose other clocks were
  /// merely set has time to renew its lease.
  time_point end() const noexcept {
    const auto missed = std::max(by_wall_.sum(), by_peers_.sum());
    return since_ + span_ - std::min<time_point::duration>(missed, span_ / 2);
  }

  static constexpr std::chrono::milliseconds most_between{1'000};
  /// Claims must have stopped being fresh when the lease ends.
  static constexpr auto last_claims = 2 * actors::claim_is_fresh;

  std::chrono::milliseconds span_;
  time_point ask_at_ = time_point::min();
  time_point since_ = time_point::min();
  time_point limit_ = time_point::max();
  time_point patient_until_ = time_point::min();
  missed_time by_wall_;
  missed_time by_peers_;
  bool ever_ = false;
};

} // namespace troupe::cluster::members
