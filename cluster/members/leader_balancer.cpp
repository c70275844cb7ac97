#include "cluster/members/leader_balancer.hpp"

#include "cluster/members/reports.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::cluster::members {

namespace {

/// Nodes miss a dead edge node up to two reports apart.
constexpr unsigned plans_until_edge_is_cut = 3;
/// The reports may not yet show why a better rank has given a shard away.
constexpr unsigned plans_until_outranked = 3;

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

/// Keeps those of `numbers` that have the best rank among them, in their order.
std::vector<links::node_id> best_ranked(const cluster_view& view,
                                        std::vector<links::node_id> numbers) {
  constexpr auto worst = std::numeric_limits<std::uint32_t>::max();
  const auto rank_of = [&](links::node_id number) -> std::uint32_t {
    const auto* node = view.find(number);
    if (node == nullptr)
      return worst;
    return node->rank;
  };
  auto best = worst;
  for (const auto number : numbers)
    best = std::min(best, rank_of(number));
  std::erase_if(numbers,
                [&](links::node_id number) { return rank_of(number) != best; });
  return numbers;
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
  return best_ranked(view, reached.empty() ? usable : reached);
}

/// Whether `node` reaches `other`, as far as `self` can tell. The report of a
/// node that `self` does not hear is outdated.
bool is_reached_by(const cluster_view::node& other,
                   const cluster_view::node& node,
                   const cluster_view::node& self) {
  return node.number == other.number
         || (node.hears(other.number)
             && (!self.hears(other.number) || other.hears(node.number)));
}

/// Whether `peer` reaches all nodes that `self` reaches.
bool reaches_as_many(const cluster_view& view, const cluster_view::node& peer,
                     const cluster_view::node& self) {
  const auto is_left_out = [&](const cluster_view::node& other) {
    return is_reached_by(other, self, self)
           && !is_reached_by(other, peer, self);
  };
  return peer.silent < reports::recent && peer.hears(self.number)
         && std::none_of(view.nodes.begin(), view.nodes.end(), is_left_out);
}

/// Whether `peer` reaches all nodes that `self` reaches, and another edge node.
bool reaches_more_edges(const cluster_view& view,
                        const cluster_view::node& peer,
                        const cluster_view::node& self) {
  const auto is_gained = [&](const cluster_view::node& other) {
    return other.is_edge && is_reached_by(other, peer, self)
           && !is_reached_by(other, self, self);
  };
  return reaches_as_many(view, peer, self)
         && std::any_of(view.nodes.begin(), view.nodes.end(), is_gained);
}

/// Whether all nodes that can use `self` as a leader could use `peer`. If not,
/// `peer` would have to hand leadership back.
bool serves_as_many(const cluster_view& view, const cluster_view::node& peer,
                    const cluster_view::node& self) {
  const auto is_cut_off = [&](const cluster_view::node& other) {
    return other.is_edge_cut_off_from(peer.number)
           && !other.is_edge_cut_off_from(self.number);
  };
  return peer.link.of[0].up && peer.link.of[1].up
         && reaches_as_many(view, peer, self)
         && std::none_of(view.nodes.begin(), view.nodes.end(), is_cut_off);
}

/// Returns the current voters of the shard in the best rank above `self`.
std::vector<links::node_id> better_ranked(const cluster_view::node& self,
                                          const cluster_view& view,
                                          const cluster_view::shard& group,
                                          std::chrono::milliseconds late) {
  std::vector<links::node_id> better;
  for (const auto& replica : group.replicas)
    if (const auto* node = view.find(replica.on);
        node != nullptr && node->rank < self.rank && replica.follows
        && replica.late < late && is_candidate(view, *node, &group)
        && may_lead(*node) && serves_as_many(view, *node, self))
      better.push_back(replica.on);
  return best_ranked(view, std::move(better));
}

/// Returns the view of a cluster that has only the nodes of one rank which run
/// and may lead.
cluster_view reduced_to_rank(cluster_view view, std::uint32_t rank) {
  std::erase_if(view.nodes, [rank](const cluster_view::node& node) {
    return node.rank != rank || node.is_edge || !node.up || !may_lead(node);
  });
  const auto is_left_out = [&](links::node_id number) {
    return view.find(number) == nullptr;
  };
  for (auto& group : view.shards) {
    std::erase_if(group.placed, is_left_out);
    std::erase_if(group.replicas, [&](const cluster_view::replica& replica) {
      return is_left_out(replica.on);
    });
  }
  std::erase_if(view.shards, [](const cluster_view::shard& group) {
    return group.replicas.empty();
  });
  return view;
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
  return best_ranked(view, std::move(better));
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
  for (const auto qualifies : {may_lead, may_lead_if_needed}) {
    std::vector<links::node_id> qualified;
    for (const auto number : candidates)
      if (const auto* node = view.find(number);
          node != nullptr && is_candidate(view, *node, group)
          && qualifies(*node))
        qualified.push_back(number);
    if (!qualified.empty())
      return best_ranked(view, std::move(qualified)).front();
  }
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
    const auto for_rank = [&](const cluster_view::shard* group) {
      return better_ranked(*self, view, *group, late_);
    };
    const bool is_outranked = std::any_of(
      view.shards.begin(), view.shards.end(),
      [&](const cluster_view::shard& group) {
        return group.leader == view.here && !for_rank(&group).empty();
      });
    plans_outranked_ = is_outranked ? plans_outranked_ + 1 : 0;
    plans_lacking_edge_ =
      for_edges(nullptr).empty() ? 0 : plans_lacking_edge_ + 1;
    if (!may_lead(*self) && !for_exclusion(nullptr).empty())
      return hand_over_all(*self, view, for_exclusion,
                           leadership_exclusion(*self));
    if (plans_lacking_edge_ >= plans_until_edge_is_cut)
      return hand_over_all(
        *self, view, for_edges,
        "other nodes reach an edge node that it cannot reach");
    if (plans_outranked_ >= plans_until_outranked)
      return hand_over_all(*self, view, for_rank,
                           "other nodes are in a better leader zone");
  }
  exclusion_logged_ = false;
  leadership_plan result;
  if (const auto next = view.leader_zones.empty()
                          ? spread_over_all(view, at)
                          : spread_within_rank(view, at)) {
    result.transfers.push_back(*next);
    result.message = "node " + links::to_string(next->to)
                     + " takes over the leadership of shard "
                     + std::to_string(next->shard)
                     + ", because it leads fewer shards than this node";
  }
  return result;
}

std::optional<leader_spread::transfer>
leader_balancer::spread_over_all(const cluster_view& view,
                                 leader_spread::time_point at) {
  // An even spread would give shards back to the excluded node.
  if (std::any_of(view.nodes.begin(), view.nodes.end(), [&](const auto& node) {
        return view.has_replicas(node) && !may_lead(node);
      }))
    return std::nullopt;
  const auto next = spread_.look(view, at);
  // A node with a cut link would have to hand the shard back.
  if (!next || !all_hear_each_other(view))
    return std::nullopt;
  return next;
}

std::optional<leader_spread::transfer>
leader_balancer::spread_within_rank(const cluster_view& view,
                                    leader_spread::time_point at) {
  const auto* self = view.find(view.here);
  if (self == nullptr)
    return std::nullopt;
  const auto equals = reduced_to_rank(view, self->rank);
  if (std::exchange(nodes_in_rank_, equals.nodes.size()) != equals.nodes.size())
    spread_.disturb();
  const auto next = spread_.look(equals, at);
  if (!next)
    return std::nullopt;
  const auto* target = view.find(next->to);
  if (target == nullptr || !serves_as_many(view, *target, *self))
    return std::nullopt;
  return next;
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
