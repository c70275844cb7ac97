#include "cluster/members/reachability.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

// A lease may be two intervals old when a link fails. A cut link is noticed
// after six more, or eight if it still works in one direction. That leaves six
// for the transfer and the renewal.
constexpr int heartbeats_per_node_timeout = 16;
constexpr std::chrono::milliseconds heartbeat_interval_max{500};
/// A peer counts as heard for so many intervals.
constexpr int intervals_heard = 2;
/// Nodes miss a dead peer at different moments, so an outdated heartbeat can
/// make its sender look better for up to three ticks.
constexpr unsigned evidence_needed = 4;

} // namespace

reachability::reachability(links::node_id self,
                           std::chrono::milliseconds node_timeout)
  : self_(self),
    interval_(std::min(node_timeout / heartbeats_per_node_timeout,
                       heartbeat_interval_max)) {}

void reachability::receive(links::node_id from, heartbeat message,
                           time_point now) {
  auto& sender = peers_[from];
  sender.last = std::move(message);
  sender.received_at = now;
}

reachability::decision reachability::tick(time_point now) {
  decision result;
  auto& own = result.to_send;
  for (const auto& [number, other] : peers_) {
    if (now - other.received_at >= intervals_heard * interval_)
      continue;
    own.hears.push_back(number);
    if (std::ranges::contains(other.last.hears, self_))
      own.reaches.push_back(number);
  }
  auto& better = result.better_leaders;
  for (auto& [number, other] : peers_) {
    if (is_better(number, other, own))
      other.evidence = std::min(other.evidence + 1, evidence_needed);
    else if (other.evidence != 0)
      --other.evidence;
    if (other.evidence == evidence_needed)
      better.push_back(number);
  }
  std::stable_sort(better.begin(), better.end(),
                   [this](links::node_id left, links::node_id right) {
                     return peers_.at(left).last.reaches.size()
                            > peers_.at(right).last.reaches.size();
                   });
  return result;
}

bool reachability::is_better(links::node_id number, const peer& candidate,
                             const heartbeat& own) const {
  const auto& theirs = candidate.last.reaches;
  return theirs.size() > own.reaches.size()
         && std::ranges::contains(own.reaches, number)
         && std::ranges::contains(theirs, self_)
         && std::all_of(
           own.reaches.begin(), own.reaches.end(), [&](links::node_id node) {
             return node == number || std::ranges::contains(theirs, node);
           });
}

} // namespace troupe::cluster::members
