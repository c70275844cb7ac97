#pragma once
// The sites of a cluster as one node sees them, and the rules of a switchover.

#include "base/result.hpp"
#include "cluster/members/cluster_view.hpp"
#include "cluster/members/site_record.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

struct site_status {
  struct node {
    links::node_id number = links::node_id::none;
    std::string name{};
    bool is_up = false;
    bool is_edge = false;
    /// It is a standby node that is to have every shard.
    bool is_learner = false;
    /// The age of its recovery point, which keeps growing while the node is
    /// away. Nothing if it has none, or has not reported since this node began.
    std::optional<std::chrono::milliseconds> lag{};
  };
  struct site {
    std::string name{}; ///< empty for the nodes that have no site yet
    bool is_active = false;
    std::vector<node> nodes{};
    /// The smallest lag of its learners, because one is enough for a promotion.
    std::optional<std::chrono::milliseconds> lag{};
  };

  site_record record{};      ///< `active` is empty in a cluster without sites
  std::vector<site> sites{}; ///< by name; empty in a cluster without sites
  std::size_t shards = 0;
  /// During a switchover, the shards that vote in its target site alone.
  std::size_t shards_moved = 0;
  std::size_t shards_stalled = 0; ///< see `stalled_shards`

  const site* find(std::string_view name) const noexcept;
};

site_status describe_sites(const cluster_view& view);

/// The shards that have lost their majority in the middle of a switchover.
std::size_t stalled_shards(const cluster_view& view);
/// Says so, and what to do. It is empty if there are none.
std::string describe_stall(const cluster_view& view);
bool has_all_majorities(const cluster_view& view);

/// Removes the standby nodes, also from what the others hear, so that no
/// decision about leaders depends on them. The viewing node stays, and so does
/// a node that votes or is about to.
cluster_view without_standby_nodes(cluster_view view);

/// Returns, by shard, the last entry that all its learners have reported.
std::vector<std::uint64_t> learned_indexes(const cluster_view& view);

/// Returns the record that begins a switchover to `target`, or the refusal.
/// @param lag_max  a learner with a greater lag is not current.
base::result<site_record> begin_switch(const site_status& status,
                                       std::string_view target,
                                       std::chrono::milliseconds lag_max);

/// Returns the record that cancels the switchover, or the refusal.
base::result<site_record> cancel_switch(const site_record& current);

} // namespace troupe::cluster::members
