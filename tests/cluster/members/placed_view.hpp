#pragma once
// The view of a healthy cluster whose shards are on some of its nodes.

#include "cluster/members/cluster_view.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::test {

/// Returns what node a sees. The nodes are named a, b, c and so on.
/// @param zones   a letter for each node, or a space for none.
/// @param shards  the names of each shard's nodes, beginning with its leader.
inline cluster::members::cluster_view
placed_view(std::string_view zones, const std::vector<std::string>& shards) {
  using cluster::links::node_id;
  cluster::members::cluster_view view;
  view.here = node_id{1};
  view.replicas = 3;
  for (std::uint64_t number = 1; number <= zones.size(); ++number) {
    auto& node = view.nodes.emplace_back();
    node.number = node_id{number};
    node.name = std::string(1, static_cast<char>('a' + number - 1));
    node.zone = zones[number - 1] == ' ' ? "" : zones.substr(number - 1, 1);
    node.here = number == 1;
    node.up = node.link.of[0].up = node.link.of[1].up = true;
    for (std::uint64_t other = 1; other <= zones.size(); ++other)
      if (other != number)
        node.says.hears.push_back(node_id{other});
  }
  for (const auto& names : shards) {
    auto& group = view.shards.emplace_back();
    group.number = static_cast<std::uint16_t>(view.shards.size() - 1);
    group.majority = true;
    for (const char name : names) {
      auto& node = view.nodes[static_cast<std::size_t>(name - 'a')];
      if (name == names.front())
        group.leader = node.number;
      group.placed.push_back(node.number);
      group.replicas.push_back(
        {.on = node.number, .up = true, .follows = true});
      node.says.replicas.push_back(
        {.shard = group.number,
         .leads = name == names.front(),
         .voters = static_cast<std::uint16_t>(names.size())});
    }
  }
  return view;
}

/// Lets the node with that name fail.
inline void take_down(cluster::members::cluster_view& view, char name) {
  auto& node = view.nodes[static_cast<std::size_t>(name - 'a')];
  node.up = false;
  for (auto& group : view.shards)
    for (auto& replica : group.replicas)
      if (replica.on == node.number)
        replica.up = replica.follows = false;
}

} // namespace troupe::test
