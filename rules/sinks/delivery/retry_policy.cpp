#include "rules/sinks/delivery/retry_policy.hpp"

#include "rules/sinks/delivery/sink_history.hpp"

namespace troupe::rules::sinks {

namespace {

/// A batch that fails this often is narrowed although nothing else succeeds.
/// Until then it is repeated unchanged, so it keeps its idempotency key.
constexpr unsigned failures_before_narrowing = 5;
constexpr unsigned urgent_failures_before_narrowing = 3;
/// Only a wait that is longer than this ends early.
constexpr std::chrono::seconds long_wait{1};
/// Bad records that follow each other within this time, between good ones, get
/// short pauses. Full pauses would limit a worker to three of them a second.
constexpr std::chrono::seconds frequent_rejections{1};
constexpr int short_pause_divisor = 50;
/// A record is tried at least this often within `dead_letter_after`.
constexpr int tries_beside_others = 4;

} // namespace

retry_policy::step retry_policy::answered(std::size_t sent, std::size_t left,
                                          connectors::outcome::kind answer,
                                          const evidence& seen) noexcept {
  if (left != sent) {
    record_.reset();
    suspects_ -= std::min(suspects_, sent - left);
  }
  if (left == 0) {
    window_ = std::min(batch_size_, 2 * window_);
    return {};
  }
  if (!record_)
    record_ = {seen.successes_after, seen.successes_after, options_.first_wait};
  ++record_->failures;
  record_->failures_while_reachable =
    seen.reachable ? record_->failures_while_reachable + 1 : 0;
  record_->awaits_success = false;
  record_->wants_probe = left == 1 && seen.reachable && !seen.partial_outage;
  const auto made = answer == connectors::outcome::kind::rejected
                      ? rejected(left, seen)
                      : failed(left, seen);
  if (record_)
    record_->successes_at_last = seen.successes_after;
  return made;
}

retry_policy::step retry_policy::rejected(std::size_t left,
                                          const evidence& seen) noexcept {
  window_ = std::max<std::size_t>(1, left / 2);
  if (left > 1)
    return {};
  auto& record = *record_;
  if (++record.rejections < tries) {
    const bool frequent =
      last_given_up_ && seen.now - last_given_up_->now < frequent_rejections
      && seen.successes_after > last_given_up_->successes_after;
    const auto wait = back_off(options_.longest_wait, seen.chance);
    return {verdict::proceed, frequent ? wait / short_pause_divisor : wait};
  }
  // A success during this send does not count: the target may have recovered
  // just after it rejected the record.
  if (seen.successes_before > record.successes_at_last
      || (!record.stopped && seen.failing < sink_history::failing_max))
    return give_up(seen);
  record.stopped = true;
  const auto wait = back_off(options_.longest_wait, seen.chance);
  record.awaits_success = wait > long_wait;
  return {verdict::stop, wait};
}

retry_policy::step retry_policy::failed(std::size_t left,
                                        const evidence& seen) noexcept {
  auto& record = *record_;
  if (seen.partial_outage)
    return {verdict::wait, back_off(options_.longest_wait, seen.chance)};
  // An earlier success counts for as long as no other message has failed.
  const bool others_succeed =
    seen.successes_before > record.successes_at_last
    || (seen.successes_before > record.successes_at_first && seen.failing == 1
        && seen.reachable);
  if (left > 1 && suspects_ != 0) {
    window_ = left / 2;
    return {verdict::wait, seen.is_urgent ? std::chrono::milliseconds{0}
                                          : options_.first_wait};
  }
  const auto failures_max = seen.is_urgent ? urgent_failures_before_narrowing
                                           : failures_before_narrowing;
  if (left > 1
      && (others_succeed
          || (seen.reachable && record.failures >= failures_max))) {
    window_ = 1;
    suspects_ = left;
    if (seen.is_urgent)
      return {verdict::wait};
  }
  if (left > 1 || !others_succeed) {
    const auto wait = back_off(options_.longest_wait, seen.chance);
    record.awaits_success = wait > long_wait;
    return {verdict::wait, wait};
  }
  window_ = 1;
  if (record.failed_beside_others >= options_.dead_letter_after)
    return give_up(seen);
  const auto wait =
    back_off(std::clamp(options_.dead_letter_after / tries_beside_others,
                        options_.first_wait, options_.longest_wait),
             seen.chance);
  record.failed_beside_others += wait;
  return {verdict::wait, wait};
}

retry_policy::step retry_policy::give_up(const evidence& seen) noexcept {
  record_.reset();
  suspects_ = 0;
  last_given_up_ = seen;
  return {verdict::give_up};
}

std::chrono::milliseconds
retry_policy::back_off(std::chrono::milliseconds longest,
                       std::uint64_t chance) noexcept {
  const auto full = std::min(longest, record_->next_wait);
  record_->next_wait = 2 * full;
  return std::max(options_.first_wait,
                  full - full * static_cast<int>(chance % 50) / 100);
}

void retry_policy::shorten_wait(std::chrono::milliseconds by) noexcept {
  if (record_)
    record_->failed_beside_others -=
      std::min(record_->failed_beside_others, by);
}

bool retry_policy::may_retry_early(std::uint64_t successes) const noexcept {
  return record_ && record_->awaits_success
         && successes > record_->successes_at_last;
}

bool retry_policy::take_probe(std::uint64_t successes) noexcept {
  return record_ && std::exchange(record_->wants_probe, false)
         && successes == record_->successes_at_last;
}

} // namespace troupe::rules::sinks
