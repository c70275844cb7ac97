#include "actors/devices/job_watch.hpp"

#include "actors/devices/device_shared.hpp"
#include "actors/devices/job_rollout.hpp"

namespace troupe::actors {

namespace {
/// A little less than the interval of an idle `job_driver`.
constexpr std::chrono::milliseconds job_watch_interval{900};
/// Each replica counts by itself, so a change can hide behind an equal count.
constexpr std::chrono::minutes job_full_read_interval{1};
} // namespace

void job_watch::poll(const std::vector<std::string>& jobs,
                     const std::vector<job_rollout*>& rollouts) {
  const auto now = node_.options.world.now();
  if (jobs.empty() || now < next_poll_)
    return;
  next_poll_ = now + job_watch_interval;
  const device_store store{node_, job_queries};
  if (compared_.size() != store.shard_count() || now >= next_full_read_) {
    next_full_read_ = now + job_full_read_interval;
    compared_.assign(store.shard_count(), 0);
  }
  const auto statuses = store.status();
  for (std::size_t i = 0; i < statuses.size(); ++i) {
    const auto& status = statuses[i];
    if (!status || (compared_[i] != 0 && compared_[i] == status->job_changes))
      continue;
    const auto number = static_cast<std::uint16_t>(i);
    const auto rows = store.find_progress(number, jobs);
    if (!rows)
      continue;
    compared_[i] = status->job_changes;
    for (std::size_t place = 0; place < rollouts.size(); ++place)
      rollouts[place]->compare(number, (*rows)[place]);
  }
}

} // namespace troupe::actors
