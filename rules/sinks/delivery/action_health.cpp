#include "rules/sinks/delivery/action_health.hpp"

namespace troupe::rules::sinks {

namespace {

using connectors::outcome;

/// So often it is looked whether the connector works.
constexpr std::chrono::milliseconds look_interval{500};

} // namespace

action_health::action_health(connection_pool& pool,
                             const connectors::action& of,
                             const counter& successes)
  : pool_(pool),
    action_(of),
    successes_(successes),
    successes_seen_(successes.load()) {
  pool_.workers().schedule(*this, clock::now());
}

action_health::~action_health() {
  stop_.request_stop();
  pool_.workers().retire(*this);
}

std::string action_health::trouble() const {
  return successes_ == successes_seen_ ? trouble_.get() : std::string{};
}

clock::time_point action_health::run() noexcept {
  // Else each action would hold a thread while the target is silent.
  if (const auto health = pool_.health();
      !health || health->what != outcome::kind::done) {
    trouble_.set({});
    return clock::now() + look_interval;
  }
  const auto successes = successes_.load();
  const bool is_due = successes == successes_seen_
                      || pool_.connector().is_checked_while_busy(action_);
  const auto answer =
    is_due ? pool_.check(action_, stop_.get_token()) : outcome{};
  trouble_.set(answer.what == outcome::kind::misconfigured ? answer.reason
                                                           : std::string{});
  successes_seen_ = successes;
  return clock::now() + pool_.check_interval();
}

} // namespace troupe::rules::sinks
