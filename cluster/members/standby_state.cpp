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
  // During a switchover, either site may have to go on alone.
  const bool is_needed =
    is_standby() || keeps_copy() || roster_.sites().phase != switch_phase::none;
  const auto figures = is_needed ? shards.figures() : replicas::figures{};
  const std::lock_guard lock(mutex_);
  if (!keeps_copy() && figures.replicas.size() < shards.shards()) {
    position_.reset();
    measured_.reset();
  } else if (figures.recovery_point && figures.recovery_point != measured_) {
    // Only once, because the monotonic clock may stand still in a suspension.
    measured_ = figures.recovery_point;
    const auto wall_ms = base::wall_ms();
    position_ = copy_position{wall_ms
                              - std::chrono::ceil<std::chrono::milliseconds>(
                                  std::chrono::steady_clock::now() - *measured_)
                                  .count()};
  }
  if (!position_)
    return;
  auto& indexes = position_->applied;
  indexes.resize(shards.shards());
  for (const auto& replica : figures.replicas)
    indexes[replica.shard] = std::max(indexes[replica.shard], replica.applied);
}

std::optional<copy_position> standby_state::position() const {
  const std::lock_guard lock(mutex_);
  return position_;
}

void standby_state::give_up_copy() {
  const std::lock_guard lock(mutex_);
  keeps_copy_ = false;
  position_.reset();
  measured_.reset();
}

std::optional<std::chrono::milliseconds> standby_state::lag() const {
  const std::lock_guard lock(mutex_);
  if (measured_) // A step of the wall clock is no lag.
    return std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::steady_clock::now() - *measured_);
  if (!position_)
    return std::nullopt;
  return std::chrono::milliseconds{
    std::max<std::int64_t>(base::wall_ms() - position_->recovery_point_ms, 0)};
}

} // namespace troupe::cluster::members
