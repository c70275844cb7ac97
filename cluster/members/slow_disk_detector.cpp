#include "cluster/members/slow_disk_detector.hpp"

#include <algorithm>
#include <cstdint>

namespace troupe::cluster::members {

namespace {

constexpr unsigned samples_until_slow = 3;
constexpr unsigned samples_until_recovered = 10;

/// A write that hangs takes the first quarter to reach the threshold.
unsigned samples_until_stalled(std::chrono::milliseconds node_timeout) {
  const auto seconds =
    std::chrono::ceil<std::chrono::seconds>(node_timeout * 3 / 4);
  return std::max(samples_until_slow, static_cast<unsigned>(seconds.count()));
}

} // namespace

slow_disk_detector::slow_disk_detector(std::chrono::milliseconds threshold,
                                       std::chrono::milliseconds node_timeout)
  : slow_{threshold, samples_until_slow},
    stalled_{std::max(threshold, node_timeout / 4),
             samples_until_stalled(node_timeout)} {}

void slow_disk_detector::sample(const storage::write_times& writes) {
  const auto finished =
    static_cast<std::int64_t>(writes.count - previous_.count);
  if (finished != 0)
    finished_mean_ = (writes.total - previous_.total) / finished;
  previous_ = writes;
  if (finished == 0 && writes.pending <= slow_.threshold)
    return; // Nothing new is known about the disk.
  latency_ = std::max(finished_mean_, writes.pending);
  if (slow_.threshold.count() == 0)
    return;
  slow_.sample(latency_);
  stalled_.sample(latency_);
}

disk_state slow_disk_detector::state() const noexcept {
  if (stalled_.active)
    return disk_state::stalled;
  return slow_.active ? disk_state::slow : disk_state::ok;
}

void slow_disk_detector::level::sample(
  std::chrono::nanoseconds latency) noexcept {
  disagreeing = (latency > threshold) == active ? 0 : disagreeing + 1;
  if (disagreeing < (active ? samples_until_recovered : samples_to_enter))
    return;
  active = !active;
  disagreeing = 0;
}

} // namespace troupe::cluster::members
