#pragma once
// The nodes of a modelled cluster, and what `members::member` and the server do
// for each of them in the real program.

#include "actors/routing/metadata/cluster_versions.hpp"
#include "cluster/members/node_list.hpp"
#include "cluster/members/placement_records.hpp"
#include "cluster/members/replicas.hpp"
#include "cluster/members/site_record.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::test {

/// Nodes are numbered from 1: the storing nodes, the edge nodes, and the spare
/// nodes. Node 1 founds the cluster, and the others join it with empty disks.
struct cluster_shape {
  std::uint32_t storing = 3;
  std::uint32_t edges = 0;
  std::uint32_t spare = 0;    ///< storing nodes that are no members at first
  std::uint32_t replicas = 3; ///< 0: every storing node
  std::vector<std::string> zones{}; ///< the first one is that of node 1
  std::vector<std::string> sites{}; ///< likewise, and that site is active

  std::uint32_t size() const noexcept { return storing + edges + spare; }
  bool is_edge(std::uint32_t number) const noexcept {
    return number > storing && number <= storing + edges;
  }
  std::string zone_of(std::uint32_t number) const {
    return number <= zones.size() ? zones[number - 1] : std::string{};
  }
  std::string site_of(std::uint32_t number) const {
    return number <= sites.size() ? sites[number - 1] : std::string{};
  }
};

using replicas_by_reactor =
  std::map<actors::reactor*, std::unique_ptr<cluster::members::replicas>>;

inline cluster::members::known_node
modelled_node(std::uint32_t number, const std::string& site = {}) {
  const auto name = "n" + std::to_string(number);
  return {cluster::links::node_id{number}, name, name + ":7000", site};
}

inline cluster::members::node_list first_members(const cluster_shape& shape) {
  std::vector<cluster::members::known_node> all;
  all.reserve(shape.storing);
  for (std::uint32_t number = 1; number <= shape.storing; ++number)
    all.push_back(modelled_node(number, shape.site_of(number)));
  return cluster::members::node_list{all};
}

/// Gives the node with that number the options of a real member.
inline void configure_member(cluster::members::replica_options& how,
                             const cluster_shape& shape, std::uint32_t number) {
  how.joins = true;
  how.opens_all = false;
  how.placement.zone = shape.zone_of(number);
  how.placement.site = shape.site_of(number);
  for (std::uint32_t other = 1; other <= shape.size(); ++other)
    if (!shape.is_edge(other))
      how.contacts.push_back(static_cast<shard::node_id>(other));
}

/// Passes each change of the member list on to the node's replicas.
/// @param replicas  outlive the node.
inline void follow_member_list(actors::shared_state& node,
                               const replicas_by_reactor& replicas) {
  using cluster::members::node_list;
  node.records.watch(
    std::string{node_list::key},
    [&replicas](const std::string&, const shard::shared_record* now) {
      if (now == nullptr)
        return;
      std::vector<shard::node_id> voters;
      for (const auto& x : node_list{now->value}.members())
        voters.push_back(static_cast<shard::node_id>(x.number));
      for (const auto& its : replicas)
        its.second->set_voters(voters);
    });
}

/// Takes the next step towards a cluster that has its placement and member
/// list, and no leaving node without replicas. Call it regularly for the leader
/// of shard 0.
inline void maintain_member_list(actors::shared_state& leader,
                                 const cluster_shape& shape) {
  using cluster::members::node_list;
  using cluster::members::placement;
  using cluster::members::site_record;
  auto& records = leader.records;
  const auto record = records.find(node_list::key);
  const auto placed = cluster::members::read_placement(records);
  const auto shards = static_cast<std::uint16_t>(leader.shard_actors.size());
  if (!placed) {
    // After an upgrade, the operator chooses the number of replicas.
    std::vector<shard::node_id> voters;
    for (std::uint32_t i = 1; i <= (record ? shape.storing : 1); ++i)
      voters.push_back(static_cast<shard::node_id>(i));
    records.put(std::string{placement::key},
                placement::on_all(voters, shards, shape.replicas).text(), 0,
                {});
  } else if (!shape.sites.empty() && !records.find(site_record::key)) {
    records.put(std::string{site_record::key},
                site_record{.active = shape.site_of(1)}.text(), 0, {});
  } else if (!record) {
    records.put(std::string{node_list::key}, first_members(shape).text(), 0,
                {});
  } else if (placed) {
    const node_list before{record->value};
    auto after = before;
    for (const auto& x : before.all())
      if (x.is == node_list::standing::leaving
          && !placed->nodes().contains(
            static_cast<shard::node_id>(x.who.number)))
        after.left(x.who.number);
    if (after.all() != before.all())
      records.put(std::string{node_list::key}, after.text(), record->revision,
                  {});
  }
}

} // namespace troupe::test
