#include "cluster/members/placement_records.hpp"

#include <algorithm>

namespace troupe::cluster::members {

std::string zone_key(shard::node_id node) {
  return "cluster/zone/" + std::to_string(static_cast<std::uint64_t>(node));
}

std::string drained_key(shard::node_id node) {
  return "cluster/drained/" + std::to_string(static_cast<std::uint64_t>(node));
}

std::optional<placement> read_placement(const actors::record_board& records) {
  const auto record = records.find(placement::key);
  return record ? placement::parse(record->value) : std::nullopt;
}

std::vector<node_condition>
read_conditions(const actors::record_board& records, const placement& current,
                const std::vector<shard::node_id>& members) {
  auto nodes = current.nodes();
  nodes.insert(members.begin(), members.end());
  std::vector<node_condition> conditions;
  conditions.reserve(nodes.size());
  for (const auto node : nodes) {
    auto& condition = conditions.emplace_back();
    const auto zone = records.find(zone_key(node));
    condition.node = node;
    condition.zone = zone ? zone->value : std::string{};
    condition.has_started = zone.has_value();
    condition.is_drained = records.find(drained_key(node)).has_value();
    condition.is_leaving =
      std::find(members.begin(), members.end(), node) == members.end();
  }
  return conditions;
}

base::result<void> write_replica_count(actors::record_board& records,
                                       const placement& everywhere) {
  using put_outcome = actors::record_board::outcome;
  while (true) {
    const auto record = records.find(placement::key);
    if (!record && everywhere.replicas == placement::all_replicas)
      return {};
    auto next =
      record ? placement::parse(record->value) : std::optional{everywhere};
    if (!next)
      return base::error{base::error_kind::internal,
                         "the cluster's placement cannot be read: check that "
                         "all nodes run the same version"};
    next->replicas = everywhere.replicas;
    const auto answer = records.put_and_wait(
      std::string{placement::key}, next->text(), record ? record->revision : 0);
    if (answer.what == put_outcome::done)
      return {};
    if (answer.what == put_outcome::no_majority)
      return base::error{base::error_kind::unavailable,
                         "a majority of the nodes did not confirm the change "
                         "in time. It may still take effect: check with troupe "
                         "ctl cluster shards"};
  }
}

} // namespace troupe::cluster::members
