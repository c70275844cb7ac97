#include "actors/observation/hop_window.hpp"

namespace troupe::actors {

hop_percentiles p99_of(const hop_snapshots& hops) noexcept {
  hop_percentiles all{};
  for (std::size_t i = 0; i < all.size(); ++i)
    all[i] = hops[i].percentile(0.99).count();
  return all;
}

hop_snapshots hops_since(const hop_snapshots& earlier, hop_snapshots now) {
  for (std::size_t i = 0; i < now.size(); ++i)
    now[i].subtract(earlier[i]);
  return now;
}

std::optional<hop> slowest_stage(const hop_percentiles& p99_us) noexcept {
  std::optional<hop> slowest;
  std::int64_t slowest_us = 0;
  for (const auto stage : message_stages)
    if (stage != hop::sync && p99_us[index_of_hop(stage)] > slowest_us) {
      slowest = stage;
      slowest_us = p99_us[index_of_hop(stage)];
    }
  if ((slowest == hop::proposal || slowest == hop::replication)
      && 2 * p99_us[index_of_hop(hop::sync)] >= slowest_us)
    return hop::sync;
  return slowest;
}

void hop_window::note_syncs(std::uint64_t count,
                            std::chrono::nanoseconds total) {
  const std::lock_guard lock(mutex_);
  if (count <= sync_count_)
    return;
  const auto added = count - sync_count_;
  syncs_.record((total - sync_total_) / static_cast<std::int64_t>(added),
                added);
  sync_count_ = count;
  sync_total_ = total;
}

hop_report hop_window::advance(time_point now,
                               const std::function<hop_snapshots()>& read) {
  const std::lock_guard lock(mutex_);
  hop_report report{read()};
  report.total[index_of_hop(hop::sync)] = syncs_.read();
  if (readings_.empty())
    readings_.push_back({now, {}});
  else if (now - readings_.back().at >= step)
    readings_.push_back({now, report.total});
  while (now - readings_.front().at > length)
    readings_.pop_front();
  report.recent = hops_since(readings_.front().total, report.total);
  return report;
}

} // namespace troupe::actors
