#include "cluster/members/leader_balancer.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

std::string_view disk_exclusion(const disk_report& disk) {
  if (disk.is_full())
    return "its disk is full";
  return disk.is_slow() || disk.suspended ? "its disk is slow" : "";
}

} // namespace

std::string_view leadership_exclusion(const cluster_view::node& node) {
  if (node.says.draining)
    return "it is being drained";
  if (node.resting)
    return "an operator has excluded it from leading";
  return disk_exclusion(node.says.disk); // This must be the last reason.
}

namespace {

bool may_lead(const cluster_view::node& node) {
  return leadership_exclusion(node).empty();
}

bool is_excluded_by_disk(const cluster_view::node& node) {
  return !may_lead(node)
         && leadership_exclusion(node) == disk_exclusion(node.says.disk);
}

/// A faulty disk makes a poor leader, which is better than none.
bool may_lead_if_needed(const cluster_view::node& node) {
  return may_lead(node)
         || (is_excluded_by_disk(node) && !node.says.disk.suspended);
}

/// Whether `self`, whose disk is faulty, helps the cluster by yielding to
/// `peer`. A peer that hears fewer nodes would hand leadership back.
bool is_better_than(const cluster_view::node& peer,
                    const cluster_view::node& self) {
  const auto& own = self.says.disk;
  if (own.is_slow() && 2 * peer.says.disk.write_latency > own.write_latency)
    return false;
  return peer.says.hears.size() >= self.says.hears.size();
}

/// Whether the node votes in the shard and stays there. Without a shard, it
/// tells whether the node has any replica.
bool is_candidate(const cluster_view& view, const cluster_view::node& node,
                  const cluster_view::shard* group) {
  if (!node.up)
    return false;
  if (group == nullptr)
    return view.has_replicas(node);
  return std::count(group->retiring.begin(), group->retiring.end(), node.number)
           == 0
         && std::any_of(group->replicas.begin(), group->replicas.end(),
                        [&](const cluster_view::replica& replica) {
                          return replica.on == node.number && replica.votes;
                        });
}

/// Returns the nodes that can take over a shard, or any, of an excluded node.
std::vector<links::node_id> successors_of(const cluster_view::node& self,
                                          const cluster_view& view,
                                          const cluster_view::shard* group) {
  const bool by_disk = is_excluded_by_disk(self);
  std::vector<links::node_id> preferred;
  std::vector<links::node_id> fallback;
  for (const auto& node : view.nodes) {
    if (!is_candidate(view, node, group))
      continue;
    if (may_lead(node) && (!by_disk || is_better_than(node, self)))
      preferred.push_back(node.number);
    else if (!by_disk && may_lead_if_needed(node))
      fallback.push_back(node.number);
  }
  return preferred.empty() ? fallback : preferred;
}

/// Whether every node with replicas has a working link with every running node.
bool all_hear_each_other(const cluster_view& view) {
  const auto hears = [](const cluster_view::node& listener,
                        const cluster_view::node& speaker) {
    const auto& heard = listener.says.hears;
    return std::count(heard.begin(), heard.end(), speaker.number) != 0;
  };
  for (const auto& node : view.nodes)
    if (view.has_replicas(node))
      for (const auto& other : view.nodes)
        if (other.up && other.number != node.number
            && (!hears(node, other) || !hears(other, node)))
          return false;
  return true;
}

} // namespace

links::node_id choose_leader(const cluster_view& view,
                             const std::vector<links::node_id>& candidates,
                             const cluster_view::shard* group) {
  for (const auto qualifies : {may_lead, may_lead_if_needed})
    for (const auto number : candidates)
      if (const auto* node = view.find(number);
          node != nullptr && is_candidate(view, *node, group)
          && qualifies(*node))
        return number;
  return links::node_id::none;
}

leadership_plan leader_balancer::plan(const cluster_view& view,
                                      leader_spread::time_point at) {
  if (const auto* self = view.find(view.here);
      self != nullptr && !may_lead(*self)
      && !successors_of(*self, view, nullptr).empty())
    return hand_over_all(*self, view);
  exclusion_logged_ = false;
  leadership_plan result;
  // An even spread would give shards back to the excluded node.
  if (std::any_of(view.nodes.begin(), view.nodes.end(), [&](const auto& node) {
        return view.has_replicas(node) && !may_lead(node);
      }))
    return result;
  // A node with a cut link would have to hand the shard back.
  if (const auto next = spread_.look(view, at);
      next && all_hear_each_other(view)) {
    result.transfers.push_back(*next);
    result.message = "node " + links::to_string(next->to)
                     + " takes over the leadership of shard "
                     + std::to_string(next->shard)
                     + ", because it leads fewer shards than this node";
  }
  return result;
}

leadership_plan leader_balancer::hand_over_all(const cluster_view::node& self,
                                               const cluster_view& view) {
  leadership_plan result;
  result.defers_elections = self.says.disk.state != disk_state::ok;
  for (const auto& replica : self.says.replicas) {
    const auto* group =
      replica.leads ? view.find_shard(replica.shard) : nullptr;
    if (group == nullptr)
      continue;
    if (const auto targets = successors_of(self, view, group); !targets.empty())
      result.transfers.push_back(
        {replica.shard, targets[replica.shard % targets.size()]});
  }
  if (!result.transfers.empty() && !std::exchange(exclusion_logged_, true))
    result.message = "this node transfers the leadership of its shards, "
                     "because "
                     + std::string{leadership_exclusion(self)};
  return result;
}

} // namespace troupe::cluster::members
