#pragma once
// Decides which shards this node hands to other leaders.

#include "cluster/members/cluster_view.hpp"
#include "cluster/members/leader_spread.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

/// Returns why a node must not lead any shard, or an empty text if it may.
/// This is the only place that excludes a node from leading. It depends on the
/// view alone, so that all nodes come to the same answer.
std::string_view leadership_exclusion(const cluster_view::node& node);

/// Returns the first of the best ranked `candidates` that are ready and may
/// lead, or `none`. A slow node, or one with a faulty disk, is chosen only if
/// there is no other.
/// @param group  if it is given, only its voters are considered.
links::node_id choose_leader(const cluster_view& view,
                             const std::vector<links::node_id>& candidates,
                             const cluster_view::shard* group = nullptr);

struct leadership_plan {
  std::vector<leader_spread::transfer> transfers;
  /// A line for the log. It is empty if there is nothing new to say.
  std::string message;
  /// Whether this node should let the others stand for election first.
  bool defers_elections = false;
};

/// Applies four policies: an excluded node hands over all its shards, so does
/// a node that is cut off from an edge node which another one reaches, a shard
/// goes to the best rank that has a current voter, and otherwise leadership is
/// spread evenly within each rank. A node with a faulty disk leads on unless
/// another node is clearly better, so that leadership does not circle when all
/// disks are slow. The class has no clock and is not thread-safe.
class leader_balancer {
public:
  explicit leader_balancer(const spread_options& options = {})
    : spread_(options),
      late_(options.late) {}

  /// Returns the transfers to start now. Call it about once a second.
  leadership_plan plan(const cluster_view& view, leader_spread::time_point at);

private:
  /// Returns the nodes that can take over a shard.
  using successors =
    std::function<std::vector<links::node_id>(const cluster_view::shard*)>;

  leadership_plan hand_over_all(const cluster_view::node& self,
                                const cluster_view& view,
                                const successors& targets_of,
                                std::string_view why);
  std::optional<leader_spread::transfer>
  spread_over_all(const cluster_view& view, leader_spread::time_point at);
  /// Unlike `spread_over_all`, it goes on while nodes are missing or excluded.
  std::optional<leader_spread::transfer>
  spread_within_rank(const cluster_view& view, leader_spread::time_point at);

  leader_spread spread_;
  std::chrono::milliseconds late_;  ///< see `spread_options`
  std::size_t nodes_in_rank_ = 0;   ///< that shared the leadership last
  unsigned plans_outranked_ = 0;    ///< in a row
  unsigned plans_lacking_edge_ = 0; ///< in a row
  bool exclusion_logged_ = false;
};

} // namespace troupe::cluster::members
