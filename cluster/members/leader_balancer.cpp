#include "cluster/members/leader_balancer.hpp"

#include "cluster/members/reports.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

/// Nodes miss a dead edge node up to two reports apart.
constexpr unsigned plans_until_edge_is_cut = 3;

std::string_view fault_exclusion(const cluster_view::node& node) {
  if (node.is_slow)
    return "it answers the other nodes late";
  const auto& disk = node.says.disk;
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
  return fault_exclusion(node); // This must be the last reason.
}

namespace {

bool may_lead(const cluster_view::node& node) {
  return leadership_exclusion(node).empty();
}

bool is_excluded_by_fault(const cluster_view::node& node) {
  return !may_lead(node) && leadership_exclusion(node) == fault_exclusion(node);
}

/// A slow node or a faulty disk makes a poor leader, which is better than none.
bool may_lead_if_needed(const cluster_view::node& node) {
  return may_lead(node)
         || (is_excluded_by_fault(node) && !node.says.disk.suspended);
}

/// Whether `self`, which has a fault, helps the cluster by yielding to
/// `peer`. A peer that hears fewer nodes would hand leadership back.
bool is_better_than(const cluster_view::node& peer,
                    const cluster_view::node& self) {
  const auto& own = self.says.disk;
  if (!self.is_slow && own.is_slow()
      && 2 * peer.says.disk.write_latency > own.write_latency)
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
  const bool by_fault = is_excluded_by_fault(self);
  std::vector<links::node_id> preferred;
  std::vector<links::node_id> fallback;
  for (const auto& node : view.nodes) {
    if (!is_candidate(view, node, group))
      continue;
    if (may_lead(node) && (!by_fault || is_better_than(node, self)))
      preferred.push_back(node.number);
    else if (!by_fault && may_lead_if_needed(node))
      fallback.push_back(node.number);
  }
  const auto usable = preferred.empty() ? fallback : preferred;
  // The clients of an edge node would wait for a leader that it does not reach.
  auto reached = usable;
  std::erase_if(reached, [&](links::node_id successor) {
    return std::any_of(view.nodes.begin(), view.nodes.end(),
                       [&](const cluster_view::node& other) {
                         return other.is_edge_cut_off_from(successor);
                       });
  });
  return reached.empty() ? usable : reached;
}

/// Whether `peer` reaches all nodes that `self` reaches, and another edge node.
bool reaches_more_edges(const cluster_view& view,
                        const cluster_view::node& peer,
                        const cluster_view::node& self) {
  if (peer.silent >= reports::recent || !peer.hears(self.number))
    return false;
  bool has_more = false;
  for (const auto& other : view.nodes) {
    // The report of a node that is not heard here is outdated.
    const auto is_reached_by = [&](const cluster_view::node& node) {
      return node.number == other.number
             || (node.hears(other.number)
                 && (!self.hears(other.number) || other.hears(node.number)));
    };
    if (is_reached_by(self) && !is_reached_by(peer))
      return false;
    has_more |= other.is_edge && is_reached_by(peer) && !is_reached_by(self);
  }
  return has_more;
}

/// Returns the nodes that would serve more edge nodes as the leader of a shard,
/// or of any.
std::vector<links::node_id> better_for_edges(const cluster_view::node& self,
                                             const cluster_view& view,
                                             const cluster_view::shard* group) {
  std::vector<links::node_id> better;
  for (const auto& node : view.nodes)
    if (is_candidate(view, node, group) && may_lead(node)
        && reaches_more_edges(view, node, self))
      better.push_back(node.number);
  return better;
}

/// Whether every node with replicas has a working link with every running node.
bool all_hear_each_other(const cluster_view& view) {
  for (const auto& node : view.nodes)
    if (view.has_replicas(node))
      for (const auto& other : view.nodes)
        if (other.up && other.number != node.number
            && (!node.hears(other.number) || !other.hears(node.number)))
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
  if (const auto* self = view.find(view.here)) {
    const auto for_edges = [&](const cluster_view::shard* group) {
      return better_for_edges(*self, view, group);
    };
    const auto for_exclusion = [&](const cluster_view::shard* group) {
      return successors_of(*self, view, group);
    };
    plans_lacking_edge_ =
      for_edges(nullptr).empty() ? 0 : plans_lacking_edge_ + 1;
    if (!may_lead(*self) && !for_exclusion(nullptr).empty())
      return hand_over_all(*self, view, for_exclusion,
                           leadership_exclusion(*self));
    if (plans_lacking_edge_ >= plans_until_edge_is_cut)
      return hand_over_all(
        *self, view, for_edges,
        "other nodes reach an edge node that it cannot reach");
  }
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
                                               const cluster_view& view,
                                               const successors& targets_of,
                                               std::string_view why) {
  leadership_plan result;
  result.defers_elections = self.says.disk.state != disk_state::ok
                            || self.is_slow
                            || plans_lacking_edge_ >= plans_until_edge_is_cut;
  for (const auto& replica : self.says.replicas) {
    const auto* group =
      replica.leads ? view.find_shard(replica.shard) : nullptr;
    if (group == nullptr)
      continue;
    if (const auto targets = targets_of(group); !targets.empty())
      result.transfers.push_back(
        {replica.shard, targets[replica.shard % targets.size()]});
  }
  if (!result.transfers.empty() && !std::exchange(exclusion_logged_, true))
    result.message = "this node transfers the leadership of its shards, "
                     "because "
                     + std::string{why};
  return result;
}

} // namespace troupe::cluster::members
