#include "cluster/members/site_policy.hpp"

#include "shard/rules.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::cluster::members {

namespace {

using site_nodes = std::vector<shard::node_id>;

site_nodes first_nodes(site_nodes nodes, std::size_t count) {
  nodes.resize(std::min(count, nodes.size()));
  return nodes;
}

std::ptrdiff_t shards_copied_by(const placement& current, shard::node_id node) {
  return std::count_if(current.shards.begin(), current.shards.end(),
                       [node](const shard_placement& one) {
                         return one.wants(node) || one.has_learner(node);
                       });
}

/// Returns `count` standby nodes in ascending order. A node that has the shards
/// keeps its place, also when one with a lower number joins or returns.
site_nodes chosen_standby_nodes(const placement& current,
                                const site_layout& layout,
                                const site_conditions& conditions,
                                std::size_t count) {
  const auto cost = [&](shard::node_id node) {
    return std::tuple{conditions.lost.contains(node),
                      -shards_copied_by(current, node), node};
  };
  auto nodes = layout.standby;
  std::sort(nodes.begin(), nodes.end(),
            [&](shard::node_id left, shard::node_id right) {
              return cost(left) < cost(right);
            });
  nodes = first_nodes(std::move(nodes), count);
  std::sort(nodes.begin(), nodes.end());
  return nodes;
}

/// The nodes that have a replica of every shard while a switchover is prepared.
site_nodes preparing_nodes(const placement& current, const site_layout& layout,
                           const site_conditions& conditions) {
  auto nodes = first_nodes(layout.active, conditions.standby_replicas);
  const auto targets =
    chosen_standby_nodes(current, layout, conditions, switch_voters);
  nodes.insert(nodes.end(), targets.begin(), targets.end());
  std::sort(nodes.begin(), nodes.end());
  return nodes;
}

/// Whether all votes of the shard are in the standby site, or all in the other.
bool is_settled_in(const shard_placement& one, const site_layout& layout,
                   bool in_standby_site) {
  return !one.is_switching
         && std::all_of(one.nodes.begin(), one.nodes.end(),
                        [&](shard::node_id node) {
                          return layout.is_standby(node) == in_standby_site;
                        });
}

bool are_all_settled_in(const placement& current, const site_layout& layout,
                        bool in_standby_site, std::size_t first_shard = 0) {
  for (auto i = first_shard; i < current.shards.size(); ++i)
    if (!is_settled_in(current.shards[i], layout, in_standby_site))
      return false;
  return true;
}

void assign_learners(shard_placement& one, const site_nodes& wanted) {
  // An abandoned move takes the last retiring node for its source.
  if (one.arriving == shard::node_id::none)
    for (const auto node : std::exchange(one.learners, {})) {
      if (std::find(wanted.begin(), wanted.end(), node) == wanted.end())
        one.retiring.insert(one.retiring.begin(), node);
    }
  for (const auto node : wanted)
    if (!one.has_replica_on(node))
      one.learners.push_back(node);
  std::sort(one.learners.begin(), one.learners.end());
}

/// Replaces any move of the shard. Every node that may be a member stays named.
void switch_votes(shard_placement& one, const site_nodes& voters,
                  const site_nodes& learners) {
  shard_placement next;
  next.is_switching = true;
  for (const auto node : voters)
    next.add(node);
  assign_learners(next, learners);
  for (const auto* former : {&one.nodes, &one.retiring, &one.learners})
    for (const auto node : *former)
      if (!next.has_replica_on(node))
        next.retiring.push_back(node);
  one = std::move(next);
}

/// Prefers running nodes, and among them those that have the shard.
site_nodes returning_voters(const shard_placement& one,
                            const site_layout& layout,
                            const site_conditions& conditions) {
  const auto cost = [&](shard::node_id node) {
    return std::tuple{conditions.away.contains(node), !one.has_replica_on(node),
                      node};
  };
  auto nodes = layout.active;
  std::sort(nodes.begin(), nodes.end(),
            [&](shard::node_id left, shard::node_id right) {
              return cost(left) < cost(right);
            });
  return first_nodes(std::move(nodes), switch_voters);
}

void move_to_standby_site(placement& current, const site_layout& layout,
                          const site_conditions& conditions) {
  auto& shards = current.shards;
  const auto voters =
    chosen_standby_nodes(current, layout, conditions, switch_voters);
  const auto learners = first_nodes(layout.active, conditions.standby_replicas);
  const auto at_once = std::max<std::size_t>(4, shards.size() / 8);
  auto switching = static_cast<std::size_t>(
    std::count_if(shards.begin(), shards.end(),
                  [](const auto& one) { return one.is_switching; }));
  for (auto i = shards.size(); i-- > 0;) {
    auto& one = shards[i];
    if (is_settled_in(one, layout, true)) {
      assign_learners(one, learners);
    } else if (one.is_switching) {
      switch_votes(one, voters, learners);
    } else if (i == 0 ? are_all_settled_in(current, layout, true, 1)
                      : switching < at_once) {
      switch_votes(one, voters, learners);
      ++switching;
    }
  }
}

} // namespace

site_layout site_layout::of(const site_record& sites, const node_list& list) {
  site_layout layout;
  layout.record = sites;
  for (const auto& entry : list.all()) {
    const auto node = static_cast<shard::node_id>(entry.who.number);
    const bool in_standby_site =
      sites.is_standby(entry.who.site)
      && shard::holds(shard::rule::standby_nodes_only_learn);
    if (in_standby_site && !entry.is_gone())
      layout.standby_nodes.insert(static_cast<std::uint32_t>(node));
    if (entry.is == node_list::standing::member)
      (in_standby_site ? layout.standby : layout.active).push_back(node);
  }
  return layout;
}

std::set<shard::node_id>
learner_losses::look(const placement& current, const site_layout& layout,
                     const std::vector<node_condition>& nodes,
                     std::chrono::milliseconds replace_after, time_point now) {
  if (std::none_of(nodes.begin(), nodes.end(), [&](const node_condition& one) {
        return one.is_up && layout.is_standby(one.node);
      }))
    site_heard_since_.reset();
  else if (!site_heard_since_)
    site_heard_since_ = now;
  std::set<shard::node_id> lost;
  if (layout.record.phase != switch_phase::none)
    return lost;
  const bool replaces = replace_after.count() != 0 && site_heard_since_
                        && now - *site_heard_since_ >= replace_after;
  for (const auto& one : nodes) {
    if (!layout.is_standby(one.node))
      continue;
    const bool is_spare = shards_copied_by(current, one.node) == 0;
    if (is_spare ? !one.is_up || !one.has_started || one.has_faulty_disk
                 : replaces && !one.is_drained && one.away_for >= replace_after)
      lost.insert(one.node);
  }
  return lost;
}

placement plan_sites(placement current, const site_layout& layout,
                     const site_conditions& conditions) {
  const auto phase = layout.record.phase;
  if (phase == switch_phase::moving && layout.standby.size() >= switch_voters) {
    move_to_standby_site(current, layout, conditions);
    return current;
  }
  const auto learners = phase == switch_phase::preparing
                          ? preparing_nodes(current, layout, conditions)
                          : chosen_standby_nodes(current, layout, conditions,
                                                 conditions.standby_replicas);
  // In every phase, because a former planner's proposal may commit late.
  for (auto& one : current.shards)
    if (is_settled_in(one, layout, false))
      assign_learners(one, learners);
    else if (!layout.active.empty())
      switch_votes(one, returning_voters(one, layout, conditions), learners);
  return current;
}

site_record advance_switch(const placement& current, const site_layout& layout,
                           const site_conditions& conditions) {
  auto next = layout.record;
  const auto is_ready = [&](shard::node_id node) {
    return conditions.away.contains(node) ? !layout.is_standby(node)
                                          : conditions.prepared.contains(node);
  };
  switch (next.phase) {
  case switch_phase::none:
    break;
  case switch_phase::preparing:
    if (layout.standby.size() < switch_voters)
      next.phase = switch_phase::returning;
    else if (const auto nodes = preparing_nodes(current, layout, conditions);
             std::all_of(nodes.begin(), nodes.end(), is_ready))
      next.phase = switch_phase::moving;
    break;
  case switch_phase::moving:
    if (layout.standby.size() < switch_voters)
      next.phase = switch_phase::returning;
    else if (are_all_settled_in(current, layout, true))
      return {.active = next.target};
    break;
  case switch_phase::returning:
    if (are_all_settled_in(current, layout, false))
      return {.active = next.active};
    break;
  }
  return next;
}

} // namespace troupe::cluster::members
