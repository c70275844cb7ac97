#include "bench/load/fleet_receivers.hpp"

#include <algorithm>
#include <thread>

namespace troupe::bench {

fleet_receivers::fleet_receivers(const options& o,
                                 const fleet_schedule& schedule,
                                 group_plan plan, std::uint32_t streams)
  : fleet_group(o, schedule, std::move(plan)),
    arrived_(streams) {}

std::uint64_t fleet_receivers::missing(std::uint32_t stream,
                                       std::uint32_t count) const {
  const auto& seen = arrived_[stream];
  const auto known = std::min<std::ptrdiff_t>(count, std::ssize(seen));
  return count
         - static_cast<std::uint64_t>(
           std::count(seen.begin(), seen.begin() + known, true));
}

instant fleet_receivers::advance(instant now) {
  if (options_.fleet.away && schedule_.begin != fleet_schedule::never
      && !std::exchange(has_left_, true))
    leave(instant{nanoseconds{schedule_.end}});
  if (options_.fleet.pause.count() > 0 && schedule_.is_loading(now))
    std::this_thread::sleep_for(options_.fleet.pause);
  return instant::max();
}

void fleet_receivers::delivered(client& c, const arrival& message) {
  const auto& header = message.payload;
  if (header.stream >= arrived_.size())
    return foreign(c);
  auto& seen = arrived_[header.stream];
  if (header.sequence >= seen.size())
    seen.resize(std::size_t{header.sequence} + 1);
  if (seen[header.sequence]) {
    ++duplicates;
    return;
  }
  seen[header.sequence] = true;
  ++deliveries;
  if (schedule_.measures(header.stamp))
    latency.record(to_stamp(message.at) - header.stamp);
}

} // namespace troupe::bench
