#pragma once
// Operations on the placement of replicas (ADR 30).

#include "admin/operations/operation.hpp"
#include "cluster/members/cluster_view.hpp"

namespace troupe::admin::ops {

/// The nodes of each shard, the moves in progress, and any warnings.
struct show_placement {
  static constexpr operation_traits traits{.name = "cluster shards",
                                           .scope = operation_scope::shared};
  operation_result run(const control_context& context) const;
};

/// Sets the number of replicas of each shard. The moves follow by themselves.
struct set_replicas {
  static constexpr operation_traits traits{.name = "cluster replicas",
                                           .changes = true};
  std::uint32_t replicas = 0; ///< 0 gives every storing node every shard
  operation_result run(const control_context& context) const;
  std::string log_text() const { return std::to_string(replicas); }
};
BOOST_DESCRIBE_STRUCT(set_replicas, (), (replicas))

/// Sets the zones in which shards are led (ADR 43).
struct set_leader_zones {
  static constexpr operation_traits traits{.name = "cluster leader-zones",
                                           .changes = true};
  std::string zones{}; ///< such as `A,B;C`; empty makes all zones equal
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(set_leader_zones, (), (zones))

/// Adds the placement to the reply of `cluster_status`, whose nodes and shards
/// are in the order of the view.
void add_placement(boost::json::object& status,
                   const cluster::members::cluster_view& seen);

} // namespace troupe::admin::ops
