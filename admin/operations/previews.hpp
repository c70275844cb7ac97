#pragma once
// Tells how much a destructive command would affect, without running it.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Replies with the counts in `affected` and with the `tenants`, as
/// `POST /preview` declares them. It changes nothing.
struct preview_command {
  static constexpr operation_traits traits{.name = "preview",
                                           .scope = operation_scope::shared};
  std::string command{};   ///< of `troupe ctl`, or one of the dashboard
  std::string arguments{}; ///< a JSON object, with the keys of `ctl_argument`
  bool is_from_api = false;
  std::string tenant{}; ///< the caller's
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(preview_command, (),
                      (command, arguments, is_from_api, tenant))

bool has_preview(std::string_view command);

/// Counts the clients that are connected to one node, for about a second. It
/// replies with `count`, their `tenants`, and `is_partial` if time ran out.
struct count_connections {
  static constexpr operation_traits traits{.name = "clients count"};
  std::string listener{};
  std::string tenant{};
  std::string bans{}; ///< a file of bans, of which one has to match the client
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(count_connections, (), (listener, tenant, bans))

/// Counts one node's clients that have neither a tenant nor the head office's
/// grant. It replies with `count`, some `accounts`, and perhaps `is_partial`.
struct count_ungranted {
  static constexpr operation_traits traits{.name = "clients ungranted"};
  operation_result run(const operation_context& context) const;
};

} // namespace troupe::admin::ops
