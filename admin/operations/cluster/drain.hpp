#pragma once
// Operations that move clients between the nodes of a cluster.

#include "admin/operations/operation.hpp"
#include "server/membership/drain_policy.hpp"

#include <optional>
#include <vector>

namespace troupe::admin {
class operation_runner;
} // namespace troupe::admin

namespace troupe::admin::ops {

inline constexpr std::uint32_t drain_rate_max = 1'000'000;
inline constexpr std::uint32_t drain_wait_max_ms = 600'000;
inline constexpr std::uint32_t server_reference_max = 1'024; ///< bytes

// An operation with a `name` forwards itself to that node; an empty name means
// the node that runs it. The reply is the status of the node. A rate or wait
// that is not given comes from the settings of the node that moves the clients.

struct show_drain {
  static constexpr operation_traits traits{.name = "cluster drain status"};
  std::string name{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_drain, (), (name))

/// Starts a drain, or changes the options of the one that the node has.
struct drain_node {
  static constexpr operation_traits traits{.name = "cluster drain",
                                           .changes = true};
  std::string name{};
  std::optional<std::uint32_t> rate{};
  std::string server_reference{};
  std::optional<std::uint32_t> wait_ms{};
  bool remove = false; ///< The node leaves the cluster once it is drained.
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(drain_node, (),
                      (name, rate, server_reference, wait_ms, remove))

/// One poll of `drain --until-safe`. It adds `next` to the status of the node
/// that runs it: "wait", "drain" or "stop".
struct await_stop {
  static constexpr operation_traits traits{.name = "cluster drain await"};
  operation_result run(const operation_context& context) const;
};

struct cancel_drain {
  static constexpr operation_traits traits{.name = "cluster drain cancel",
                                           .changes = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(cancel_drain, (), (name))

// These reply with the status of all nodes.

struct list_drains {
  static constexpr operation_traits traits{.name = "cluster progress",
                                           .scope = operation_scope::shared};
  operation_result run(const operation_context& context) const;
};

/// The last three fields are those of `server::rebalance_limits`.
struct rebalance_clients {
  static constexpr operation_traits traits{.name = "cluster rebalance",
                                           .changes = true};
  std::optional<std::uint32_t> rate{};
  std::string server_reference{};
  std::optional<std::uint32_t> wait_ms{};
  std::uint32_t threshold_percent = 110;
  std::uint64_t excess_min = 1;
  std::vector<std::string> nodes{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(rebalance_clients, (),
                      (rate, server_reference, wait_ms, threshold_percent,
                       excess_min, nodes))

struct cancel_rebalance {
  static constexpr operation_traits traits{.name = "cluster rebalance cancel",
                                           .changes = true};
  operation_result run(const operation_context& context) const;
};

/// One node's part in a rebalance. With 0 clients it cancels that part, and
/// replies whether there was one.
struct shed_clients {
  static constexpr operation_traits traits{.name = "cluster rebalance share",
                                           .changes = true};
  std::uint64_t clients = 0;
  std::optional<std::uint32_t> rate{};
  std::string server_reference{};
  std::optional<std::uint32_t> wait_ms{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(shed_clients, (),
                      (clients, rate, server_reference, wait_ms))

/// Whether this node, a member of a cluster, can stop. For a worker thread.
server::stop_verdict judge_stop_here(operation_runner& runner);

/// Drains a node that is to be removed; it then leaves the cluster by itself.
/// @returns its status, or nothing if it cannot be drained because it or
///          another node does not answer.
std::optional<operation_result>
drain_for_removal(const operation_context& context, const std::string& name);

} // namespace troupe::admin::ops
