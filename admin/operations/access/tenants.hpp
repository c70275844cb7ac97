#pragma once
// Operations on tenants.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

// Limits are text as `server::tenant_config` takes it. Without a value, a limit
// stays as it is. The replies are rows with `namespace`, `sessions`,
// `max_sessions`, `messages_rate` and `bytes_rate`, where null means no limit,
// and with `storage_percent` and `storage_is_default`.

/// If the first tenant locks clients out, the row has its preview as `refused`.
struct create_tenant {
  static constexpr operation_traits traits{.name = "tenant create",
                                           .changes = true};
  std::string name{};
  std::optional<std::string> max_sessions{};
  std::optional<std::string> messages_rate{};
  std::optional<std::string> bytes_rate{};
  std::optional<std::string> storage_percent{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(create_tenant, (),
                      (name, max_sessions, messages_rate, bytes_rate,
                       storage_percent))

struct change_tenant {
  static constexpr operation_traits traits{
    .name = "tenant set", .changes = true, .replicated = true};
  std::string name{};
  std::optional<std::string> max_sessions{};
  std::optional<std::string> messages_rate{};
  std::optional<std::string> bytes_rate{};
  std::optional<std::string> storage_percent{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(change_tenant, (),
                      (name, max_sessions, messages_rate, bytes_rate,
                       storage_percent))

struct list_tenants {
  static constexpr operation_traits traits{.name = "tenant list",
                                           .scope = operation_scope::shared};
  operation_result run(const operation_context& context) const;
};

struct show_tenant_config {
  static constexpr operation_traits traits{.name = "tenant config",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_tenant_config, (), (name))

/// Adds the connections and counters of all nodes to the row. `missing` lists
/// the nodes that did not answer.
struct show_tenant {
  static constexpr operation_traits traits{.name = "tenant show",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_tenant, (), (name))

/// One node's part of `show_tenant`.
struct read_tenant_counters {
  static constexpr operation_traits traits{.name = "tenant counters",
                                           .scope = operation_scope::objects};
  std::string name{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(read_tenant_counters, (), (name))

/// Gives a tenant, or `@head-office`, to the API's users who have no namespace.
/// It replies with `namespace` and the number `assigned`.
struct assign_users {
  static constexpr operation_traits traits{.name = "tenant assign",
                                           .changes = true,
                                           .replicated = true,
                                           .takes_long = true};
  std::string name{};
  std::string users{};   ///< patterns for `auth::glob_matches`, one a line
  std::string clients{}; ///< patterns for the client IDs that have passwords
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(assign_users, (), (name, users, clients))

/// Locks the tenant's clients and callers out, and then removes its sessions,
/// retained and delayed messages, users, keys and dashboard users. If that is
/// interrupted, the name stays taken until the operation is repeated.
struct delete_tenant {
  static constexpr operation_traits traits{.name = "tenant delete",
                                           .changes = true,
                                           .replicated = true,
                                           .takes_long = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_tenant, (), (name))

base::error no_such_tenant(std::string_view name);

} // namespace troupe::admin::ops
