#include "cluster/members/recovery_point.hpp"

#include "shard/rules.hpp"

#include <algorithm>

namespace troupe::cluster::members {

namespace {

/// Other nodes see the point up to a second later, in a report.
constexpr std::chrono::milliseconds recovery_point_interval{600};
constexpr std::size_t awaited_answers_max = 256;

} // namespace

bool recovery_point::asks(time_point now) {
  if (now < ask_at_)
    return false;
  ask_at_ = now + recovery_point_interval;
  if (!shard::holds(shard::rule::recovery_points_await_entries))
    value_ = now;
  return true;
}

void recovery_point::answered(time_point asked_at, shard::log_index index) {
  if (awaited_.size() == awaited_answers_max)
    awaited_.pop_back();
  awaited_.push_back({asked_at, index});
}

void recovery_point::applied(shard::log_index index) {
  while (!awaited_.empty() && awaited_.front().index <= index) {
    const auto reached = awaited_.front().asked_at;
    value_ = std::max(reached, value_.value_or(reached));
    awaited_.pop_front();
  }
}

} // namespace troupe::cluster::members
