#include "rules/sinks/parking/parking_policy.hpp"

namespace troupe::rules::sinks {

using connectors::outcome;

bool blockage_watch::failed(const sink_history::message_key& message,
                            outcome::kind answer,
                            const retry_policy::evidence& seen) {
  if (std::exchange(message_, message) != message) {
    since_ = seen.now;
    failures_beside_others_ = 0;
  } else if (seen.successes_before > successes_) {
    ++failures_beside_others_;
  }
  successes_ = seen.successes_after;
  // One success may be the late answer to a send from before the failure.
  const unsigned needed = (answer == outcome::kind::misconfigured ? 0U : 1U)
                          + (seen.now - since_ < doubt_max ? 2U : 0U);
  return failures_beside_others_ >= needed;
}

void parked_retries::succeeded() {
  constexpr std::size_t window_max = 1U << 20U;
  window_ = std::min(4 * window_, window_max);
  failures_ = rejections_ = given_up_ = 0;
}

bool parked_retries::failed(std::size_t sent, outcome::kind answer,
                            bool is_stray, const retry_policy::evidence& seen,
                            const retry_options& options) {
  window_ = 1;
  if (sent > 1)
    return false;
  const bool others_succeed =
    failures_ != 0 && seen.successes_before > successes_;
  successes_ = seen.successes_after;
  if (failures_++ == 0)
    failing_since_ = seen.now;
  const bool is_at_fault =
    answer == outcome::kind::rejected
      ? ++rejections_ >= retry_policy::tries
          && (others_succeed || given_up_ + 1 < sink_history::failing_max)
      : others_succeed && !seen.partial_outage
          && seen.now - failing_since_ >= options.dead_letter_after
          && (is_stray
              || (answer == outcome::kind::unavailable && given_up_ == 0));
  if (is_at_fault) {
    ++given_up_;
    failures_ = rejections_ = 0;
    return true;
  }
  const auto doublings = std::min(failures_ - 1, 16U);
  due_at_ = seen.now
            + std::min<std::chrono::milliseconds>(
              options.longest_wait, options.first_wait * (1U << doublings));
  return false;
}

} // namespace troupe::rules::sinks
