#pragma once
// The operations that search, size and verify the audit log.

#include "admin/operations/operation.hpp"

#include <optional>
#include <string>

namespace troupe::admin::ops {

/// An empty field matches every entry.
struct list_audit {
  static constexpr operation_traits traits{.name = "audit list",
                                           .scope = operation_scope::shared};
  std::string kinds{}; ///< separated by commas
  std::string who{};
  std::string device{};
  std::string tenant{};
  std::string path{};
  std::string address{};
  std::string method{};
  std::string on_node{};
  std::uint64_t status = 0;
  std::optional<std::string> since{};
  std::optional<std::string> until{};
  std::string cursor{};
  std::uint32_t page = 1;
  std::uint32_t limit = 100;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_audit, (),
                      (kinds, who, device, tenant, path, address, method,
                       on_node, status, since, until, cursor, page, limit))

struct show_audit_status {
  static constexpr operation_traits traits{.name = "audit status"};
  operation_result run(const operation_context& context) const;
};

/// It has no route, so that no account of the API can erase its own entries.
struct set_audit_limits {
  static constexpr operation_traits traits{
    .name = "audit set", .scope = operation_scope::shared, .changes = true};
  std::optional<std::string> retention{};
  std::optional<std::string> max_size{};
  std::optional<std::string> frequent_size{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(set_audit_limits, (),
                      (retention, max_size, frequent_size))

/// Fails with `conflict` if the log was altered.
struct verify_audit {
  static constexpr operation_traits traits{.name = "audit verify",
                                           .takes_long = true};
  /// Hashes that the log must have, separated by commas.
  std::optional<std::string> anchors{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(verify_audit, (), (anchors))

} // namespace troupe::admin::ops
