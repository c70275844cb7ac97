#include "server/membership/zone_checks.hpp"

#include "server/text/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace troupe::server {

namespace {

using cluster::members::cluster_view;

/// A replica that waits for its vote counts against the majority, unless it is
/// the target of a move.
bool has_majority_outside(const cluster_view& view,
                          const cluster_view::shard& group,
                          const std::string& zone) {
  std::size_t voters = 0;
  std::size_t remaining = 0;
  for (const auto& node : view.nodes) {
    const bool votes =
      std::any_of(group.replicas.begin(), group.replicas.end(),
                  [&](const cluster_view::replica& replica) {
                    return replica.on == node.number && replica.votes;
                  });
    if (!view.is_placed_on(group, node)
        || (node.number == group.arriving && !votes))
      continue;
    ++voters;
    if (votes && node.up && !node.says.disk.suspended && node.zone != zone)
      ++remaining;
  }
  return 2 * remaining > voters;
}

base::error refused_leader_zones(std::string message) {
  return {base::error_kind::invalid, std::move(message)};
}

} // namespace

std::vector<zone_status> zones_of(const cluster_view& view) {
  std::vector<zone_status> zones;
  if (view.shards.empty())
    return zones;
  std::map<std::string, zone_status> by_name;
  for (const auto& node : view.nodes) {
    if (node.is_edge || node.is_standby)
      continue;
    auto& zone = by_name[node.zone];
    zone.name = node.zone;
    zone.rank = node.rank;
    zone.nodes.push_back(node.name);
    for (const auto& group : view.shards)
      zone.leaders += group.leader == node.number ? 1U : 0U;
  }
  // The nodes without a zone get a row only beside real zones.
  if (by_name.size() == 1 && by_name.begin()->first.empty())
    return zones;
  zones.reserve(by_name.size());
  for (auto& [name, zone] : by_name) {
    for (const auto& group : view.shards)
      if (!has_majority_outside(view, group, name))
        ++zone.dependent_shards;
    zones.push_back(std::move(zone));
  }
  return zones;
}

base::result<void>
check_leader_zones(const cluster_view& view,
                   const cluster::members::zone_ranks& wanted) {
  std::set<std::string> known;
  for (const auto& node : view.nodes)
    if (!node.is_edge && !node.zone.empty())
      known.insert(node.zone);
  std::set<std::string> listed;
  for (const auto& zones : wanted.ranks)
    for (const auto& zone : zones) {
      const auto name = printable(shortened(zone, 64));
      if (zone.empty())
        return refused_leader_zones(
          "the leader zones have an empty name; write them like A,B;C");
      if (known.empty())
        return refused_leader_zones(
          "no storing node has a zone; set cluster.zone on each node first");
      if (!known.contains(zone))
        return refused_leader_zones(
          fmt::format("no storing node is in the zone {}; choose among {}",
                      name, fmt::join(known, ", ")));
      if (!listed.insert(zone).second)
        return refused_leader_zones(fmt::format(
          "the zone {} is listed twice; give each zone one rank", name));
    }
  return {};
}

} // namespace troupe::server
