#include "cluster/members/slow_node_policy.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace troupe::cluster::members {

namespace {

// A lossy link delays only some answers, so a third of the samples suffices.
constexpr std::size_t delay_samples_kept = 12;
constexpr std::size_t delay_samples_late = 4;
/// A late peer takes so many times as long as the quickest one.
constexpr int late_factor = 4;

constexpr unsigned recovery_seconds_min = 10;
constexpr unsigned recovery_seconds_max = 160;
constexpr unsigned relapse_seconds = 600;

bool is_reported_late(const cluster_view& view, links::node_id suspect) {
  std::size_t observers = 0;
  std::size_t reporting = 0;
  for (const auto& node : view.nodes) {
    if (!node.up || node.is_edge || node.is_standby || node.number == suspect)
      continue;
    ++observers;
    const auto& late = node.says.late_peers;
    if (std::find(late.begin(), late.end(), suspect) != late.end())
      ++reporting;
  }
  return reporting >= 2 && 2 * reporting > observers;
}

} // namespace

void peer_delays::answered(links::node_id from,
                           std::chrono::nanoseconds round_trip) {
  auto& longest = peers_[from].longest;
  longest = std::max(round_trip, longest.value_or(round_trip));
}

std::vector<links::node_id> peer_delays::sample() {
  std::erase_if(peers_, [](const auto& entry) {
    return entry.second.silent_seconds > delay_samples_kept;
  });
  std::map<links::node_id, std::chrono::nanoseconds> delays;
  auto shortest = std::chrono::nanoseconds::max();
  for (auto& [node, known] : peers_) {
    const auto longest = std::exchange(known.longest, std::nullopt);
    known.silent_seconds = longest ? 0 : known.silent_seconds + 1;
    if (longest)
      known.samples.push_back(*longest);
    if (known.samples.size() > delay_samples_kept)
      known.samples.pop_front();
    if (known.samples.size() < delay_samples_late)
      continue;
    std::vector sorted(known.samples.begin(), known.samples.end());
    std::sort(sorted.rbegin(), sorted.rend());
    delays[node] = sorted[delay_samples_late - 1];
    // Peers that become busy together may be one sample apart.
    if (known.silent_seconds <= 1)
      shortest = std::min(shortest, sorted[delay_samples_late - 2]);
  }
  std::vector<links::node_id> late;
  for (const auto& [node, delay] : delays)
    if (delay > threshold_ && delay / late_factor > shortest)
      late.push_back(node);
  return late;
}

void slow_node_policy::look(const cluster_view& view) {
  for (const auto& node : view.nodes) {
    auto& known = verdicts_[node.number];
    if (!is_reported_late(view, node.number)) {
      if (++known.good_seconds > relapse_seconds)
        known = {};
      continue;
    }
    if (!is_slow(node.number))
      known.good_seconds_needed =
        std::clamp(2 * known.good_seconds_needed, recovery_seconds_min,
                   recovery_seconds_max);
    known.good_seconds = 0;
  }
}

bool slow_node_policy::is_slow(links::node_id node) const {
  const auto found = verdicts_.find(node);
  return found != verdicts_.end()
         && found->second.good_seconds < found->second.good_seconds_needed;
}

} // namespace troupe::cluster::members
