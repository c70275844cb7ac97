#pragma once
// What is left of a cluster, when most of its nodes are lost for good.

#include "actors/options.hpp"
#include "cluster/members/node_list.hpp"
#include "cluster/members/shard_alignment.hpp"
#include "shard/log/members.hpp"
#include "shard/state/rows.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// What a node that does not run has of the cluster.
struct remains {
  std::string node;       ///< its name, as the cluster knows it
  std::size_t others = 0; ///< that are in the cluster
  std::size_t shards = 0;
  std::size_t empty = 0;     ///< shards that it had not got yet: they are lost
  std::size_t unsettled = 0; ///< entries that a majority may not have had
};

/// Looks at data that no process uses. Blocks on the disk.
/// @param as  of a node that is alone, with the data's number of shards.
/// @throws storage::storage_error, cluster::record_error
remains look_at_remains(const actors::node_options& as, shard::node_id self);

/// Returns the subscriptions that belong to a record of the cluster metadata.
using record_holds = std::function<std::vector<shard::hold_command>(
  const std::string& key, const shard::shared_record& record)>;

/// Makes this node the only one of the cluster, with all that its logs have,
/// and aligns its shards. The others join again with empty directories. A crash
/// leaves what the next call goes on with.
/// @throws likewise
alignment_report go_on_alone(const actors::node_options& as,
                             shard::node_id self, const record_holds& holds_of);

} // namespace troupe::cluster::members
