#include "rules/connectors/time_series/row_times.hpp"

#include "rules/connectors/connector.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::rules::connectors {

void row_times::add_stored(std::int64_t time, std::int64_t id) {
  assert(last_run_.first == last_run_.second);
  taken_.insert(time);
  times_by_id_[id] = time;
}

std::optional<std::int64_t> row_times::assign(std::int64_t id,
                                              std::int64_t arrival) {
  if (const auto known = times_by_id_.find(id); known != times_by_id_.end())
    return known->second;
  auto& [run_begin, time] = last_run_;
  if (arrival < run_begin || arrival > time)
    last_run_ = {arrival, arrival};
  while (taken_.contains(time))
    ++time;
  assert(time >= arrival);
  if (time - arrival > shift_max)
    return std::nullopt;
  taken_.insert(time);
  return times_by_id_[id] = time++;
}

device_locks::guard::guard(device_locks& locks, std::set<std::string> devices,
                           const std::stop_token& stop)
  : locks_{locks},
    devices_{std::move(devices)} {
  const auto overlaps = [&](const std::set<std::string>* others) {
    return std::ranges::any_of(
      devices_, [&](const auto& device) { return others->contains(device); });
  };
  std::unique_lock lock{locks_.mutex_};
  if (!locks_.released_.wait(lock, stop, [&] {
        return std::ranges::none_of(locks_.held_, overlaps);
      }))
    throw unavailable("the action is stopping");
  locks_.held_.insert(&devices_);
}

device_locks::guard::~guard() {
  const std::lock_guard lock{locks_.mutex_};
  locks_.held_.erase(&devices_);
  locks_.released_.notify_all();
}

} // namespace troupe::rules::connectors
