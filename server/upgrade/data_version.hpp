#pragma once
// The cluster version of a node's data when the node starts.

#include "config/load.hpp"

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::server {

class log_writer;

/// @throws storage::storage_error  the data is above `cluster.max_version`.
void check_max_version(const config::settings& settings);

/// Moves a started node that is in no cluster to the highest version that it
/// offers. If the disk does not allow that, the node serves with its present
/// version, and the next start tries again.
/// @throws storage::storage_error  that version is too old to serve with.
void upgrade_single_node(actors::node& node, log_writer& log);

/// Blocks until the cluster of a started node has a version at which it serves.
/// Older data is finalized by the nodes themselves.
void raise_old_cluster(actors::node& node, log_writer& log);

} // namespace troupe::server
