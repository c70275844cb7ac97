#pragma once
// Operations on the groups of devices. The replies are those of `group_view`.
// A group is named by its ID or its path, and `tenant` is the caller's.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

class certificate_retirement;

/// Also creates the missing groups above it.
struct create_device_group {
  static constexpr operation_traits traits{.name = "device-group create",
                                           .changes = true};
  std::string path{};   ///< from `parent` down
  std::string parent{}; ///< empty: the path begins at a root
  std::string owner{};  ///< the tenant of a new root; empty: the caller's
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(create_device_group, (), (path, parent, owner, tenant))

/// Renames or moves a group. Its ID stays, so its devices stay connected.
struct change_device_group {
  static constexpr operation_traits traits{
    .name = "device-group set", .changes = true, .replicated = true};
  std::string group{};
  std::string tenant{};
  std::optional<std::uint64_t> version{};
  std::optional<std::string> name{};
  std::optional<std::string> parent{}; ///< empty: it becomes a root
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(change_device_group, (),
                      (group, tenant, version, name, parent))

/// Replies with a `list_reply`, sorted by path.
struct list_device_groups {
  static constexpr operation_traits traits{.name = "device-group list",
                                           .scope = operation_scope::shared};
  std::string parent{}; ///< lists only its children; empty: all groups
  std::string tenant{};
  std::size_t skip = 0;
  std::size_t limit = 100;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_device_groups, (), (parent, tenant, skip, limit))

struct show_device_group {
  static constexpr operation_traits traits{.name = "device-group show",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string group{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_device_group, (), (group, tenant))

/// Fails with `conflict` while groups, devices, kinds or open jobs refer to it.
struct delete_device_group {
  static constexpr operation_traits traits{
    .name = "device-group delete", .changes = true, .replicated = true};
  std::string group{};
  std::string tenant{};
  std::optional<std::uint64_t> version{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_device_group, (), (group, tenant, version))

/// Deletes all devices and groups of a tenant. It blocks.
base::result<void> remove_devices_of(actors::node& node,
                                     const std::string& tenant,
                                     const certificate_retirement& retirement);

} // namespace troupe::admin::ops
