#pragma once
// Operations that report on one node: its status, metrics and alarms.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

struct node_status {
  static constexpr operation_traits traits{.name = "status",
                                           .scope = operation_scope::objects};
  operation_result run(const control_context& context) const;
};

struct list_metrics {
  static constexpr operation_traits traits{.name = "metrics",
                                           .scope = operation_scope::rows};
  std::string filter{}; ///< a part of the name
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_metrics, (), (filter))

enum class report_kind : std::uint8_t {
  node,       ///< one row with the node's counters and gauges
  current,    ///< one row with the current message rates
  samples,    ///< the monitor's samples of the `latest` seconds
  totals,     ///< `cluster_history` of the `latest` seconds
  prometheus, ///< one row whose `text` has `/metrics` and EMQX's names
  settings,   ///< one row on cluster-wide changes; `latest` adds recent ones
  troubles,   ///< the `latest` clients with the worst problems
};

/// Returns the rows that the HTTP API collects from every node.
struct node_report {
  static constexpr operation_traits traits{.name = "node report",
                                           .scope = operation_scope::rows};
  report_kind kind = report_kind::node;
  std::uint64_t latest = 0;
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(node_report, (), (kind, latest))

/// Returns the node's latest refusal of a Client Identifier, if it has one.
struct list_refusals {
  static constexpr operation_traits traits{.name = "clients refusals",
                                           .scope = operation_scope::rows};
  std::string id{};
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_refusals, (), (id))

/// Returns the latest request of a client that the ACL has denied on the node.
struct list_denials {
  static constexpr operation_traits traits{.name = "clients denials",
                                           .scope = operation_scope::rows};
  std::string id{};
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_denials, (), (id))

struct list_alarms {
  static constexpr operation_traits traits{
    .name = "alarms", .scope = operation_scope::rows, .shares_rows = true};
  bool history = false; ///< lists `server::ended_alarms` instead
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_alarms, (), (history))

/// Returns one row, `{"ended":true}` if the alarm was active on the node.
struct end_alarm {
  static constexpr operation_traits traits{
    .name = "alarms end", .scope = operation_scope::rows, .changes = true};
  std::string name{};
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(end_alarm, (), (name))

/// Shows how long messages take between the stages of the broker.
struct list_hops {
  static constexpr operation_traits traits{.name = "hops",
                                           .scope = operation_scope::rows};
  operation_result run(const operation_context& context) const;
};

struct list_slow_subscribers {
  static constexpr operation_traits traits{.name = "slow",
                                           .scope = operation_scope::rows};
  operation_result run(const operation_context& context) const;
};

/// Shows the busiest clients and topics since the previous request.
struct show_top {
  static constexpr operation_traits traits{.name = "top"};
  std::size_t limit = 10;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_top, (), (limit))

/// Lists the sessions for which the most messages are stored.
struct list_backlog {
  static constexpr operation_traits traits{.name = "backlog"};
  operation_result run(const operation_context& context) const;
};

} // namespace troupe::admin::ops
