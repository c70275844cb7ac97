#include "cluster/members/placement_records.hpp"

#include "shard/split/split_record.hpp"
#include "shard/version_record.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::cluster::members {

namespace {

constexpr std::string_view zone_key_prefix = "cluster/zone/";

} // namespace

std::string zone_key(shard::node_id node) {
  return std::string{zone_key_prefix}
         + std::to_string(static_cast<std::uint64_t>(node));
}

std::string drained_key(shard::node_id node) {
  return "cluster/drained/" + std::to_string(static_cast<std::uint64_t>(node));
}

std::optional<placement> read_placement(const actors::record_board& records) {
  const auto record = records.find(placement::key);
  auto found = record ? placement::parse(record->value) : std::nullopt;
  if (const auto stored = records.find(shard::split_record::key);
      stored && found)
    if (const auto split = shard::split_record::parse(stored->value);
        split && split->is_done())
      found->follow_split(split->shards);
  return found;
}

zone_ranks read_zone_ranks(const actors::record_board& records) {
  const auto record = records.find(zone_ranks::key);
  return record ? zone_ranks::parse(record->value) : zone_ranks{};
}

std::map<shard::node_id, std::uint32_t>
read_node_ranks(const actors::record_board& records) {
  std::map<shard::node_id, std::uint32_t> ranks;
  const auto zones = read_zone_ranks(records);
  if (zones.ranks.empty())
    return ranks;
  for (const auto& [name, zone] : records.all(zone_key_prefix)) {
    std::uint64_t number = 0;
    const auto read = std::from_chars(name.data() + zone_key_prefix.size(),
                                      name.data() + name.size(), number);
    if (read.ec == std::errc{})
      ranks[shard::node_id{number}] = zones.rank_of(zone.value);
  }
  return ranks;
}

std::vector<node_condition>
read_conditions(const actors::record_board& records, const placement& current,
                const std::vector<shard::node_id>& members) {
  auto nodes = current.nodes();
  nodes.insert(members.begin(), members.end());
  const auto zones = read_zone_ranks(records);
  std::vector<node_condition> conditions;
  conditions.reserve(nodes.size());
  for (const auto node : nodes) {
    auto& condition = conditions.emplace_back();
    const auto zone = records.find(zone_key(node));
    condition.node = node;
    condition.zone = zone ? zone->value : std::string{};
    condition.rank = zones.rank_of(condition.zone);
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
