#pragma once
// Operations on durable shared groups and on the leases of their messages.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Lists the groups with their lag, and their members on all nodes.
struct list_groups {
  static constexpr operation_traits traits{.name = "groups list",
                                           .scope = operation_scope::shared};
  operation_result run(const operation_context& context) const;
};

/// Returns a row for each group with members on one node.
struct list_group_members {
  static constexpr operation_traits traits{.name = "groups members",
                                           .scope = operation_scope::rows};
  operation_result run(const operation_context& context) const;
};

/// Keeps messages for a group even while it has no members.
struct declare_group {
  static constexpr operation_traits traits{.name = "groups create",
                                           .changes = true};
  std::string name{}; ///< the Share Name
  std::string filter{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(declare_group, (), (name, filter))

/// Keeps messages for a group only while it has members.
struct undeclare_group {
  static constexpr operation_traits traits{.name = "groups delete",
                                           .changes = true};
  std::string name{}; ///< the Share Name
  std::string filter{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(undeclare_group, (), (name, filter))

/// Acknowledges, returns or extends the leases of messages that were fetched
/// over HTTP. Each node returns `{"unknown":[…]}`, the ids that it has not
/// leased.
struct settle_leases {
  static constexpr operation_traits traits{.name = "leases settle",
                                           .scope = operation_scope::objects,
                                           .changes = true,
                                           .everywhere = true};
  std::vector<std::string> ids{};
  bool returned = false; ///< otherwise the messages are acknowledged
  std::optional<std::int64_t> extend_s{}; ///< keeps the leases so long instead
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(settle_leases, (), (ids, returned, extend_s))

} // namespace troupe::admin::ops
