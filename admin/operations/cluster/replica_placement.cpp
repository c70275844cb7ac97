#include "admin/operations/cluster/replica_placement.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "server/broker.hpp"
#include "server/membership/placement_checks.hpp"
#include "server/membership/zone_checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace placement_json {

using cluster::members::cluster_view;

base::error not_clustered() {
  return conflict("this node is not in a cluster (cluster.enable is false), so "
                  "it has all shards");
}

base::error without_quorum() {
  return unavailable("the cluster has no quorum, so nothing can be changed: "
                     "start the nodes that are down");
}

json::array names_of(const cluster_view& seen,
                     const std::vector<cluster::links::node_id>& numbers) {
  json::array names;
  for (const auto number : numbers)
    if (const auto* node = seen.find(number))
      names.emplace_back(node->name);
  return names;
}

json::array placed_on(const cluster_view& seen,
                      const cluster_view::shard& group) {
  if (!group.placed.empty())
    return names_of(seen, group.placed);
  json::array names;
  for (const auto& node : seen.nodes)
    if (!node.is_edge)
      names.emplace_back(node.name);
  return names;
}

json::object move_of(const cluster_view& seen,
                     const cluster_view::shard& group) {
  json::object move{{"shard", group.number},
                    {"from", names_of(seen, group.retiring)},
                    {"to", nullptr},
                    {"bytes", 0}};
  if (const auto* target = seen.find(group.arriving)) {
    move["to"] = target->name;
    for (const auto& replica : target->says.replicas)
      if (replica.shard == group.number)
        move["bytes"] = replica.snapshot_bytes;
  }
  return move;
}

std::string state_text(const cluster_view& seen, std::size_t moves) {
  auto text = seen.replicas == 0
                ? std::string{"every storing node has every shard"}
                : fmt::format("each shard has {} replicas",
                              std::min<std::size_t>(
                                seen.replicas, server::storing_nodes(seen)));
  if (moves != 0)
    return text
           + fmt::format("; {} {} moving", moves,
                         moves == 1 ? "shard is" : "shards are");
  if (seen.is_settled)
    return text + "; no move is due";
  const bool drains =
    std::any_of(seen.nodes.begin(), seen.nodes.end(), [](const auto& node) {
      return node.up && node.says.draining && !node.is_leaving && !node.is_edge;
    });
  return text
         + (drains && seen.replicas != 0
              ? "; moves wait for the end of a drain"
              : "; some replicas wait for nodes to start or to catch up");
}

json::object summary_of(const cluster_view& seen) {
  json::array moves;
  for (const auto& group : seen.shards)
    if (group.is_moving())
      moves.push_back(move_of(seen, group));
  auto text = state_text(seen, moves.size());
  return {{"replicas", seen.replicas},
          {"settled", seen.is_settled},
          {"text", text},
          {"moves", std::move(moves)}};
}

json::array warnings_of(const cluster_view& seen) {
  json::array warnings;
  for (const auto& warning : server::placement_warnings(seen))
    warnings.push_back(
      json::object{{"name", warning.name}, {"message", warning.message}});
  return warnings;
}

void add_zone_keys(json::object& reply, const cluster_view& seen) {
  json::array zones;
  for (const auto& zone : server::zones_of(seen))
    zones.push_back(
      json::object{{"zone", zone.name},
                   {"rank", zone.rank + 1},
                   {"nodes", json::array(zone.nodes.begin(), zone.nodes.end())},
                   {"leaders", zone.leaders},
                   {"survives_loss", zone.dependent_shards == 0},
                   {"dependent_shards", zone.dependent_shards}});
  reply["leader_zones"] = seen.leader_zones;
  reply["zones"] = std::move(zones);
}

void add_node_keys(json::object& row, const cluster_view& seen,
                   const cluster_view::node& node) {
  row["role"] = node.is_edge ? "edge" : "storage";
  row["zone"] = node.zone;
  row["leaving"] = node.is_leaving;
  row["replicas"] = seen.replicas_on(node);
  row["leaders"] = std::count_if(
    seen.shards.begin(), seen.shards.end(),
    [&](const auto& group) { return group.leader == node.number; });
  row["cpu_percent"] =
    node.up ? json::value(node.says.cpu_percent) : json::value(nullptr);
}

} // namespace placement_json
} // namespace

void add_placement(json::object& status,
                   const cluster::members::cluster_view& seen) {
  for (std::size_t i = 0; i < seen.nodes.size(); ++i)
    placement_json::add_node_keys(status.at("nodes").at(i).as_object(), seen,
                                  seen.nodes[i]);
  for (std::size_t i = 0; i < seen.shards.size(); ++i)
    status.at("shards").at(i).as_object()["placed_on"] =
      placement_json::placed_on(seen, seen.shards[i]);
  status["placement"] = placement_json::summary_of(seen);
  status["warnings"] = placement_json::warnings_of(seen);
  placement_json::add_zone_keys(status, seen);
}

operation_result show_placement::run(const control_context& context) const {
  const auto seen = context.broker.cluster().view();
  if (!seen)
    return placement_json::not_clustered();
  json::array nodes;
  for (const auto& node : seen->nodes) {
    json::object row{{"node", node.name}, {"up", node.up}};
    placement_json::add_node_keys(row, *seen, node);
    nodes.push_back(std::move(row));
  }
  json::array shards;
  for (const auto& group : seen->shards) {
    const auto* leader = seen->find(group.leader);
    shards.push_back(
      json::object{{"shard", group.number},
                   {"leader", leader == nullptr ? json::value(nullptr)
                                                : json::value(leader->name)},
                   {"placed_on", placement_json::placed_on(*seen, group)}});
  }
  auto reply = placement_json::summary_of(*seen);
  reply["warnings"] = placement_json::warnings_of(*seen);
  placement_json::add_zone_keys(reply, *seen);
  reply["nodes"] = std::move(nodes);
  reply["shards"] = std::move(shards);
  return json::value(std::move(reply));
}

operation_result set_replicas::run(const control_context& context) const {
  const auto seen = context.broker.cluster().view();
  if (!seen)
    return placement_json::not_clustered();
  const auto& shared = context.node.shared();
  if (const auto valid = server::check_replicas(*seen, replicas); !valid)
    return valid.error();
  if (shared.cut_off.load())
    return placement_json::without_quorum();
  if (const auto written = context.broker.cluster().set_replicas(replicas);
      !written)
    return written.error();
  const auto text =
    replicas == 0
      ? std::string{"every storing node gets every shard"}
      : fmt::format("each shard gets {} replicas, and survives the loss of {} "
                    "of them",
                    replicas, replicas / 2);
  return json::value(json::object{
    {"replicas", replicas},
    {"text", text + "; troupe ctl cluster shards shows the moves"}});
}

operation_result set_leader_zones::run(const control_context& context) const {
  using cluster::members::zone_ranks;
  const auto seen = context.broker.cluster().view();
  if (!seen)
    return placement_json::not_clustered();
  auto& shared = context.node.shared();
  const auto wanted = zone_ranks::parse(zones);
  if (const auto valid = server::check_leader_zones(*seen, wanted); !valid)
    return valid.error();
  if (shared.cut_off.load())
    return placement_json::without_quorum();
  const auto record = wanted.text();
  std::optional<std::string> stored;
  std::string text = "leadership is spread over all zones";
  if (!record.empty()) {
    stored = record;
    text = fmt::format("leadership moves to {}",
                       fmt::join(wanted.ranks.front(), ", "));
  }
  const actors::text_table table{shared.records, zone_ranks::key};
  if (const auto written = table.put("", stored, actors::any_revision);
      !written)
    return written.error();
  return json::value(json::object{
    {"leader_zones", record},
    {"text", text + "; troupe ctl cluster status shows the leaders"}});
}

std::string set_leader_zones::log_text() const {
  return zones.empty() ? std::string{"none"} : log_word(zones);
}

operation_list placement_operations() {
  return entries_of<show_placement, set_replicas, set_leader_zones>;
}

} // namespace troupe::admin::ops
