#include "cluster/members/placement_view.hpp"

#include "cluster/members/placement_records.hpp"
#include "cluster/members/promotion.hpp"
#include "cluster/members/site_watch.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

std::vector<links::node_id>
as_link_ids(const std::vector<shard::node_id>& nodes) {
  std::vector<links::node_id> converted;
  converted.reserve(nodes.size());
  for (const auto node : nodes)
    converted.push_back(static_cast<links::node_id>(node));
  return converted;
}

/// A learner that still votes during a switchover counts as retiring.
void set_learners_apart(cluster_view::shard& group,
                        const shard_placement& wanted) {
  group.learners = as_link_ids(wanted.learners);
  group.is_switching = wanted.is_switching;
  for (const auto& replica : std::exchange(group.replicas, {})) {
    const bool learns =
      wanted.has_learner(static_cast<shard::node_id>(replica.on));
    const bool retires = learns && wanted.is_switching && replica.votes;
    if (retires)
      group.retiring.push_back(replica.on);
    (learns && !retires ? group.standby_replicas : group.replicas)
      .push_back(replica);
  }
}

void place_shards(cluster_view& view, const placement& current) {
  std::vector<cluster_view::shard> shards(current.shards.size());
  for (auto& reported : view.shards)
    if (const auto number = reported.number; number < shards.size())
      shards[number] = std::move(reported);
  for (std::size_t i = 0; i < shards.size(); ++i) {
    const auto& wanted = current.shards[i];
    shards[i].number = static_cast<std::uint16_t>(i);
    shards[i].placed = as_link_ids(wanted.nodes);
    shards[i].retiring = as_link_ids(wanted.retiring);
    shards[i].arriving = static_cast<links::node_id>(wanted.arriving);
    std::erase_if(shards[i].replicas, [&](const cluster_view::replica& one) {
      return !wanted.has_replica_on(static_cast<shard::node_id>(one.on));
    });
    if (!wanted.learners.empty() || wanted.is_switching)
      set_learners_apart(shards[i], wanted);
    // A replica that waits for its snapshot is no sign of a slow node.
    for (auto& replica : shards[i].replicas)
      if (replica.on == shards[i].arriving && !replica.votes)
        replica.late = std::chrono::milliseconds{0};
  }
  view.shards = std::move(shards);
}

/// A node that is down may have voted without this node ever hearing of it.
bool do_all_replicas_vote(const cluster_view& view) {
  for (const auto& one : view.shards)
    for (const auto& node : view.nodes)
      if (node.up && view.is_placed_on(one, node)
          && std::none_of(one.replicas.begin(), one.replicas.end(),
                          [&](const cluster_view::replica& replica) {
                            return replica.on == node.number && replica.votes;
                          }))
        return false;
  return true;
}

/// A move that only waits for a drain, or for a node's first start, is due.
bool is_any_move_due(const cluster_view& view, const placement& current,
                     const actors::record_board& records,
                     const std::vector<shard::node_id>& storing) {
  auto nodes = read_conditions(records, current, storing);
  for (auto& condition : nodes) {
    const auto* node = view.find(static_cast<links::node_id>(condition.node));
    condition.is_up = !condition.has_started || (node != nullptr && node->up);
    condition.has_started = true;
    condition.is_drained = false;
  }
  return plan_placement(current, nodes, {}) != current;
}

} // namespace

void describe_placement(cluster_view& view, const actors::record_board& records,
                        const node_list& list) {
  const auto zones = read_zone_ranks(records);
  view.leader_zones = zones.text();
  std::vector<shard::node_id> storing;
  view.sites = read_sites(records);
  for (auto& node : view.nodes) {
    const auto number = static_cast<shard::node_id>(node.number);
    const auto* entry = list.find(node.number);
    node.is_leaving =
      entry != nullptr && entry->is == node_list::standing::leaving;
    if (const auto zone = records.find(zone_key(number)))
      node.zone = zone->value;
    node.rank = zones.rank_of(node.zone);
    if (entry != nullptr)
      node.site = entry->who.site;
    node.is_standby = view.sites.is_standby(node.site);
    if (!node.is_edge && !node.is_leaving && !node.is_standby)
      storing.push_back(number);
  }
  if (const auto promotion = records.find(promotion_key))
    view.promoted_node = promotion->value;
  const auto current = read_placement(records);
  if (current) {
    view.replicas = current->replicas;
    place_shards(view, *current);
  }
  view.is_settled =
    !view.shards.empty() && view.sites.phase == switch_phase::none
    && std::none_of(view.nodes.begin(), view.nodes.end(),
                    [](const auto& node) { return node.is_leaving; })
    && do_all_replicas_vote(view)
    && (!current
        || (!current->is_moving()
            && !is_any_move_due(view, *current, records, storing)));
}

bool awaits_replica(const shard_placement& wanted, shard::node_id self,
                    std::size_t storing, const shard::log_members* members,
                    bool founds) {
  const auto votes = [&](shard::node_id node) {
    return members != nullptr
           && std::count(members->voters.begin(), members->voters.end(), node)
                != 0;
  };
  // The shard is about to get more replicas, perhaps one on this node.
  const bool is_short =
    wanted.nodes.size() < std::min(storing, placement_limits::replicas_min);
  if (founds && (is_short || !wanted.retiring.empty()))
    return true;
  if (!wanted.wants(self))
    return is_short;
  if (founds)
    return !std::all_of(wanted.nodes.begin(), wanted.nodes.end(), votes);
  return wanted.arriving != self && !wanted.is_switching && !votes(self);
}

} // namespace troupe::cluster::members
