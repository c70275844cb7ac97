#pragma once
// The two sites of a simulated cluster, and what an operator does with them.

#include "tests/simulator/cluster/nodes.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::simulator {

/// The storing nodes of "east" come first, and that site is active. Those of
/// "west" follow, and then the edge nodes, which are in "east".
test::cluster_shape two_sites(std::uint32_t east = 3, std::uint32_t west = 3,
                              std::uint32_t edges = 0);

/// The nodes of the active site and those of the other one, with edge nodes.
std::vector<std::uint32_t> active_nodes(const nodes& all);
std::vector<std::uint32_t> standby_nodes(const nodes& all);

// These proposals are lost if shard 0 has no leader, or if the record changes.

/// Proposes a switchover to the standby site, unless one is in progress. It
/// does not ask whether the site is current, since that can end at any moment.
void propose_switch(nodes& all);
void propose_cancel(nodes& all);

/// Nothing passes between the sites until the network heals.
void cut_sites(nodes& all);

/// Returns the problems that `troupe data check` finds on a node that is down
/// and is the only member of its cluster.
std::vector<std::string> check_data(nodes& all, std::uint32_t node);

/// One line for a trace.
std::string describe_phase(const cluster::members::site_record& record);
/// The voters of each shard and the state of each node, for the report of a
/// failure. It is empty for a cluster without sites.
std::string describe_sites(const nodes& all);

} // namespace troupe::simulator
