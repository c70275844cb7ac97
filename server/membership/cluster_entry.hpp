#pragma once
// How the data directory of a node becomes a part of a cluster.

#include "actors/options/node_options.hpp"
#include "cluster/members/member.hpp"
#include "config/load.hpp"
#include "server/monitoring/log.hpp"
#include "server/process/start_wait.hpp"

namespace troupe::server {

/// Returns nothing if the text is not what `links::to_string` writes.
std::optional<cluster::links::cluster_id>
read_cluster_id(const std::string& hex);

/// Who this node is, as its configuration says.
/// @throws std::runtime_error  a file cannot be used.
cluster::links::hello introduce(const config::settings& from);

/// Makes what the data directory has a part of the cluster, which may have to
/// begin or to be found before, and counts this start in it. A crash leaves
/// what the next start goes on with.
/// @param alone  what the node would start with if it were alone.
/// @param as  its `own` gets what the data says.
/// @param wait  is told whom this waits for.
/// @returns whether the cluster has begun here now, with nothing.
/// @throws std::runtime_error, storage::storage_error, cluster::record_error
bool enter_cluster(const config::settings& from,
                   const actors::node_options& alone,
                   cluster::members::member_options& as, start_wait& wait,
                   log_writer& log);

} // namespace troupe::server
