#include "rules/sinks/parking/parking_policy.hpp"

namespace troupe::rules::sinks {

using connectors::outcome;

blockage_watch::scope
blockage_watch::failed(const sink_history::message_key& message,
                       outcome::kind answer, const retry_policy::evidence& seen,
                       const choices& possible) {
  // Without a sibling, so many failing topics point at their destination.
  constexpr std::size_t parked_topics_max = 2;
  if (std::exchange(message_, message) != message) {
    since_ = seen.now;
    failures_beside_others_ = 0;
    has_good_sibling_ = has_bad_sibling_ = false;
  } else if (seen.successes_before > successes_) {
    ++failures_beside_others_;
  }
  successes_ = seen.successes_after;
  // One success may be the late answer to a send from before the failure.
  const unsigned needed = (answer == outcome::kind::misconfigured ? 0U : 1U)
                          + (seen.now - since_ < doubt_max ? proof - 1 : 0U);
  const bool has_evidence = failures_beside_others_ >= needed;
  const bool blames_destination =
    !possible.has_topics || seen.partial_outage
    || (!has_good_sibling_
        && (answer == outcome::kind::misconfigured || has_bad_sibling_
            || possible.is_destination_parked
            || possible.parked_topics >= parked_topics_max));
  if (possible.has_destinations && blames_destination)
    return has_evidence || possible.is_destination_parked ? scope::destination
                                                          : scope::nothing;
  return possible.has_topics && !seen.partial_outage && has_evidence
             && failures_beside_others_ != 0
           ? scope::topic
           : scope::nothing;
}

void parked_retries::succeeded() {
  constexpr std::size_t window_max = 1U << 20U;
  window_ = std::min(4 * window_, window_max);
  failures_ = rejections_ = given_up_ = 0;
  has_failed_beside_others_ = false;
}

bool parked_retries::failed(std::size_t sent, outcome::kind answer,
                            bool is_stray, const retry_policy::evidence& seen,
                            const retry_options& options) {
  window_ = 1;
  if (sent > 1)
    return false;
  const bool others_succeed =
    (failures_ != 0 && seen.successes_before > successes_)
    || (has_failed_beside_others_ && seen.failing == 0 && seen.reachable);
  has_failed_beside_others_ = has_failed_beside_others_ || others_succeed;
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
    has_failed_beside_others_ = false;
    return true;
  }
  const auto doublings = std::min(failures_ - 1, 16U);
  due_at_ = seen.now
            + std::min<std::chrono::milliseconds>(
              options.longest_wait, options.first_wait * (1U << doublings));
  if (const auto end = failing_since_ + options.dead_letter_after;
      seen.now < end)
    due_at_ = std::min(due_at_, end);
  return false;
}

} // namespace troupe::rules::sinks
