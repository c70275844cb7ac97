#include "cluster/members/standby_state.hpp"

#include "base/wall_time.hpp"

#include <algorithm>

namespace troupe::cluster::members {

void standby_state::follow_roster() {
  const std::lock_guard lock(mutex_);
  const auto sites = roster_.sites();
  auto site = options_.placement.site;
  if (!sites.active.empty()) {
    const auto list = roster_.list();
    if (const auto* own = list.find(options_.own.node);
        own != nullptr && !own->who.site.empty())
      site = own->who.site;
  }
  is_standby_.store(sites.is_standby(site));
}

void standby_state::measure(const replica_set& shards) {
  const auto figures = is_standby() ? shards.figures() : replicas::figures{};
  const std::lock_guard lock(mutex_);
  if (figures.replicas.size() < shards.shards()) {
    point_ms_.reset();
    measured_.reset();
  } else if (figures.recovery_point && figures.recovery_point != measured_) {
    // Only once, because the monotonic clock may stand still in a suspension.
    measured_ = figures.recovery_point;
    const auto wall_ms = base::wall_ms();
    point_ms_ = wall_ms
                - std::chrono::ceil<std::chrono::milliseconds>(
                    std::chrono::steady_clock::now() - *measured_)
                    .count();
  }
}

std::optional<std::int64_t> standby_state::recovery_point_ms() const {
  const std::lock_guard lock(mutex_);
  return point_ms_;
}

std::optional<std::chrono::milliseconds> standby_state::lag() const {
  const std::lock_guard lock(mutex_);
  if (measured_) // A step of the wall clock is no lag.
    return std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::steady_clock::now() - *measured_);
  if (!point_ms_)
    return std::nullopt;
  return std::chrono::milliseconds{
    std::max<std::int64_t>(base::wall_ms() - *point_ms_, 0)};
}

} // namespace troupe::cluster::members
