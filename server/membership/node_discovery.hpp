#pragma once
// The nodes of a cluster, as the DNS has them.

#include "config/load.hpp"
#include "server/membership/srv_lookup.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace troupe::server {

/// By number, each as `cluster.nodes` has it.
using found_nodes = std::map<std::uint32_t, std::string>;

/// @param records  of `cluster.discovery`; targets may be addresses already.
/// @param address  of a target, as far as others are concerned.
/// @throws std::runtime_error  one of them is no node, or two are the same one.
found_nodes
nodes_of(const std::vector<srv_record>& records,
         const std::function<std::string(const std::string& target)>& address);

/// What has to come into the DNS before this node can start without data:
/// whoever knows too few nodes might begin a cluster beside the one of the
/// others. Empty: nothing.
std::string missing_in(const found_nodes& found, const config::settings& of);

/// Fills `cluster.nodes` where the settings have `cluster.discovery`. The first
/// start waits until the DNS has enough nodes, perhaps for ever. What was found
/// is kept in the data directory: later starts need no DNS, and a node that is
/// down, and so perhaps has no record, belongs to the cluster nevertheless.
/// @param warn  is told if the DNS does not help and the file there does.
/// @param waits  is told what this waits for, whenever that changes.
/// @throws std::runtime_error  the file there cannot be used, or it has other
///                             nodes.
config::settings
with_found_nodes(const config::settings& from,
                 const std::function<void(const std::string&)>& warn,
                 const std::function<void(std::string)>& waits);

/// Asks the DNS once, which can block for seconds. A node of `known` that has
/// no record or no address keeps its place.
/// @throws std::runtime_error  the DNS does not answer, or a record is no node.
found_nodes find_nodes_again(const config::settings& of,
                             const found_nodes& known);

/// The nodes that the data directory has from earlier lookups.
/// @throws std::runtime_error  the file cannot be used.
found_nodes saved_nodes(const config::settings& of);
/// Does nothing if a start would refuse these nodes, for example because an
/// outdated record gives two of them the same address.
/// @throws std::runtime_error  the file cannot be written.
void save_nodes(const config::settings& of, const found_nodes& nodes);

} // namespace troupe::server
