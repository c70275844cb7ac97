#pragma once
// What operators are told about the zones of a cluster, and which of them they
// may prefer for leaders.

#include "base/result.hpp"
#include "cluster/members/cluster_view.hpp"
#include "cluster/members/zone_ranks.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::server {

struct zone_status {
  std::string name{};
  std::uint32_t rank = 0;           ///< see `zone_ranks`
  std::vector<std::string> nodes{}; ///< the storing ones
  std::size_t leaders = 0;
  /// The shards whose running voters outside the zone are no majority. The
  /// cluster survives the loss of the zone if there is none.
  std::size_t dependent_shards = 0;
};

/// The zones that storing nodes have, by name. There is none before the viewing
/// node knows the shards.
std::vector<zone_status> zones_of(const cluster::members::cluster_view& view);

/// Refuses a name that is empty, repeated, or the zone of no storing node.
base::result<void>
check_leader_zones(const cluster::members::cluster_view& view,
                   const cluster::members::zone_ranks& wanted);

} // namespace troupe::server
