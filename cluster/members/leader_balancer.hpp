#pragma once
// Decides which shards this node hands to other leaders.

#include "cluster/members/cluster_view.hpp"
#include "cluster/members/leader_spread.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

/// Returns why a node must not lead any shard, or an empty text if it may.
/// This is the only place that excludes a node from leading. It depends on the
/// view alone, so that all nodes come to the same answer.
std::string_view leadership_exclusion(const cluster_view::node& node);

/// Returns the first of `candidates` that is ready and may lead, or `none`. A
/// node with a faulty disk is chosen only if there is no other.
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

/// Applies two policies: an excluded node hands over all its shards, and
/// otherwise leadership is spread evenly. A node with a faulty disk leads on
/// unless another node is clearly better, so that leadership does not circle
/// when all disks are slow. The class has no clock and is not thread-safe.
class leader_balancer {
public:
  explicit leader_balancer(const spread_options& options = {})
    : spread_(options) {}

  /// Returns the transfers to start now. Call it about once a second.
  leadership_plan plan(const cluster_view& view, leader_spread::time_point at);

private:
  leadership_plan hand_over_all(const cluster_view::node& self,
                                const cluster_view& view);

  leader_spread spread_;
  bool exclusion_logged_ = false;
};

} // namespace troupe::cluster::members
