#pragma once
// The beginning of a cluster, with the data of a node that was alone.

#include "actors/options/node_options.hpp"
#include "shard/log/members.hpp"

namespace troupe::cluster::members {

/// For the node that begins a cluster, before it is made. What its data
/// directory has, perhaps nothing, becomes what the logs of the cluster begin
/// with; if they have begun, nothing is done. Who had a session connected is
/// gone, as after every start.
///
/// A crash at any point leaves data that the next call goes on with. A node
/// that is alone refuses it when this was done.
/// @param as  of a node that is alone: without `life` and `make_log`. Its
///            listeners are not opened.
/// @throws storage::storage_error, cluster::record_error
void begin_with_own_data(actors::node_options as, shard::node_id self);

/// The last step of `begin_with_own_data`, for a single node that has shut down
/// gracefully. The simulator runs that node itself.
/// @throws storage::storage_error, cluster::record_error
void write_log_starts(const actors::node_options& as, shard::node_id self);

} // namespace troupe::cluster::members
