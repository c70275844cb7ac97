#include "cluster/members/cluster_clock.hpp"

#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"
#include "shard/rules.hpp"

#include <algorithm>

namespace troupe::cluster::members {

namespace {

/// Two nodes that decide at the same moment may see different majorities, and
/// their times then differ by up to this much.
constexpr std::int64_t clock_tolerance_ms = 5'000;
/// Nodes that see all clocks come to the same result.
constexpr std::int64_t clock_tolerance_of_all_ms = 60'000;

/// Keeps sums and differences of a peer's times from overflowing.
std::int64_t bounded_time(std::int64_t ms) {
  return std::clamp<std::int64_t>(ms, 0, std::int64_t{1} << 60);
}

} // namespace

std::optional<std::int64_t>
majority_time(const std::vector<shard::clock_at_start>& clocks,
              std::size_t voters) {
  const auto majority = std::max(voters, clocks.size()) / 2 + 1;
  if (clocks.size() < majority)
    return std::nullopt;
  // Downtime counts from the latest time that any of the nodes has stored.
  std::int64_t greatest = 0;
  for (const auto& clock : clocks)
    greatest = std::max(greatest, clock.greatest);
  std::vector<std::int64_t> times;
  times.reserve(clocks.size());
  for (auto clock : clocks) {
    clock.greatest = greatest;
    times.push_back(clock.resumed());
  }
  if (!shard::holds(shard::rule::time_needs_a_majority))
    return times.front();
  const auto tolerance_ms =
    clocks.size() < voters ? clock_tolerance_ms : clock_tolerance_of_all_ms;
  std::sort(times.rbegin(), times.rend());
  for (std::size_t i = 0; i + majority <= times.size(); ++i)
    if (const auto earliest = times[i + majority - 1];
        times[i] - earliest <= tolerance_ms)
      return earliest;
  return std::nullopt;
}

std::int64_t cluster_clock::reading::at(time_point now) const {
  return shown
         + std::chrono::duration_cast<std::chrono::milliseconds>(now - taken_at)
             .count();
}

void cluster_clock::begin(time_point now, const shard::clock_at_start& own) {
  if (known() || nodes_ == 0)
    return;
  jump_max_ = own.jump_max;
  waiting_[self_] = {now, own.wall, own.greatest};
  decide(now);
}

void cluster_clock::heard(std::uint32_t from, const telling& x,
                          time_point now) {
  if (known())
    return;
  const reading theirs{now, bounded_time(x.now), bounded_time(x.greatest)};
  if (x.known) {
    agreed_ = theirs;
    return;
  }
  waiting_[from] = theirs;
  decide(now);
}

void cluster_clock::lost(std::uint32_t peer) { waiting_.erase(peer); }

void cluster_clock::decide(time_point now) {
  if (!waiting_.contains(self_))
    return;
  std::vector<shard::clock_at_start> clocks;
  clocks.reserve(waiting_.size());
  for (const auto& [node, clock] : waiting_)
    clocks.push_back({clock.at(now), clock.greatest, jump_max_});
  if (const auto time = majority_time(clocks, nodes_))
    agreed_ = reading{now, *time, 0};
}

std::optional<cluster_clock::telling>
cluster_clock::tells(time_point now) const {
  if (known())
    return telling{.known = true, .now = at(now)};
  const auto own = waiting_.find(self_);
  if (own == waiting_.end())
    return std::nullopt;
  return telling{.now = own->second.at(now), .greatest = own->second.greatest};
}

std::int64_t cluster_clock::at(time_point now) const {
  return agreed_ ? agreed_->at(now) : 0;
}

std::map<std::uint32_t, std::int64_t> cluster_clock::disagreement() const {
  std::map<std::uint32_t, std::int64_t> ahead_ms;
  const auto own = waiting_.find(self_);
  if (known() || own == waiting_.end() || 2 * waiting_.size() <= nodes_)
    return ahead_ms;
  for (const auto& [node, clock] : waiting_)
    if (node != self_)
      ahead_ms[node] = clock.at(own->second.taken_at) - own->second.shown;
  return ahead_ms;
}

std::string encode(const cluster_clock::telling& x) {
  return wire::build<wire::ClusterTime>(0, [&](wire::ClusterTime::Builder out) {
    out.setKnown(x.known);
    out.setNowMs(x.now);
    out.setGreatestMs(x.greatest);
  });
}

cluster_clock::telling decode_telling(std::string_view in) {
  return wire::parse<wire::ClusterTime>(
    {reinterpret_cast<const std::uint8_t*>(in.data()), in.size()},
    "time message", [](wire::ClusterTime::Reader time) {
      return cluster_clock::telling{time.getKnown(), time.getNowMs(),
                                    time.getGreatestMs()};
    });
}

} // namespace troupe::cluster::members
