#pragma once
// Operations on the members of a cluster.

#include "admin/operations/operation.hpp"
#include "cluster/members/cluster_view.hpp"

#include <chrono>

namespace troupe::admin::ops {

struct cluster_status {
  static constexpr operation_traits traits{.name = "cluster status",
                                           .scope = operation_scope::shared};
  operation_result run(const control_context& context) const;
};

// A change begins at once and returns `{"done":false,"text":"…"}` while it is
// in progress. Repeating the operation shows how far it is.

/// Allows a new node to join.
struct join_node {
  static constexpr operation_traits traits{.name = "cluster join",
                                           .changes = true};
  std::uint32_t number = 0;
  std::string name{};
  std::string address{};
  std::string site{}; ///< empty: the node enters its site when it starts
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(join_node, (), (number, name, address, site))

/// A running node is drained first, and then leaves by itself.
struct remove_node {
  static constexpr operation_traits traits{.name = "cluster remove",
                                           .changes = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(remove_node, (), (name))

/// Moves the leadership of all shards away from a node.
struct transfer_leadership {
  static constexpr operation_traits traits{.name = "cluster transfer",
                                           .changes = true};
  std::string name{};
  bool back = false; ///< allows the node to lead again instead
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(transfer_leadership, (), (name, back))

/// The reply of `cluster_status`.
boost::json::object describe(const cluster::members::cluster_view& now,
                             std::int64_t wall_ms,
                             std::chrono::milliseconds clock_differs);

} // namespace troupe::admin::ops
