#pragma once
// What is left of a cluster, when most of its nodes are lost for good.

#include "actors/options/node_options.hpp"
#include "cluster/members/node_list.hpp"
#include "cluster/members/shard_alignment.hpp"
#include "shard/alignment/mismatch_scan.hpp"
#include "shard/log/members.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// What the data directories of stopped nodes have of the cluster.
struct remains {
  struct missing_shard {
    std::uint16_t number = 0;
    std::vector<std::string> placed_on; ///< names; empty if they are unknown
  };

  std::string node;       ///< its name, as the cluster knows it
  std::size_t others = 0; ///< that are in the cluster
  std::size_t shards = 0;
  std::vector<missing_shard> missing; ///< of which no directory has a replica
  /// For each donor, the shards of which it has the most recent replica.
  std::vector<std::vector<std::uint16_t>> donated;
  std::size_t unsettled = 0; ///< entries that a majority may not have had
};

/// Looks at data that no process uses. Blocks on the disk.
/// @param as  of a node that is alone, with the data's number of shards.
/// @param donors  the data directories of other members of its cluster.
/// @throws storage::storage_error, cluster::record_error
remains look_at_remains(const actors::node_options& as, shard::node_id self,
                        const std::vector<std::filesystem::path>& donors);

struct survivor_options {
  std::vector<std::filesystem::path> donors{}; ///< as for `look_at_remains`
  shard::metadata_readers readers{};
  /// See `hold_wills`. With 0, the Wills are published when the node starts.
  std::chrono::milliseconds will_hold{0};
  /// The other members in this node's site stay members, and the open QoS 2
  /// exchanges from clients are forgotten (ADR 45).
  bool promotes_site = false;
};

/// Makes this node the only one of the cluster, with the most recent replica of
/// each shard and all that its log has, and aligns the shards. A missing shard
/// begins empty; shard 0 must not be one. The node's site becomes the active
/// one. The others join again with empty directories. A crash leaves what the
/// next call goes on with.
/// @throws likewise
alignment_report go_on_alone(const actors::node_options& as,
                             shard::node_id self,
                             const survivor_options& options);

} // namespace troupe::cluster::members
