#pragma once
// Operations on the kinds of devices. The replies are those of `kind_view`.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Without a value, a field stays as it is. Empty text removes it.
struct save_device_kind {
  static constexpr operation_traits traits{
    .name = "device-kind save", .changes = true, .replicated = true};
  std::string name{};
  bool is_new = false;
  std::optional<std::uint64_t> version{};
  std::optional<std::string> description{};
  std::optional<std::string> acl{}; ///< a JSON array
  std::optional<std::string> reported_schema{};
  std::optional<std::string> desired_schema{};
  std::optional<std::string> missing_after{}; ///< a duration
  std::optional<bool> signed_login{};
  std::optional<std::string> secret_hash{};
  std::optional<bool> enroll{};
  std::optional<std::string> enroll_group{}; ///< an ID or a path
  std::optional<std::string> enroll_unit{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(save_device_kind, (),
                      (name, is_new, version, description, acl, reported_schema,
                       desired_schema, missing_after, signed_login, secret_hash,
                       enroll, enroll_group, enroll_unit))

struct list_device_kinds {
  static constexpr operation_traits traits{.name = "device-kind list",
                                           .scope = operation_scope::shared};
  std::string tenant{}; ///< the caller's
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_device_kinds, (), (tenant))

struct show_device_kind {
  static constexpr operation_traits traits{.name = "device-kind show",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string name{};
  std::string tenant{}; ///< the caller's
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_device_kind, (), (name, tenant))

/// Fails with `conflict` while devices or open jobs have the kind.
struct delete_device_kind {
  static constexpr operation_traits traits{
    .name = "device-kind delete", .changes = true, .replicated = true};
  std::string name{};
  std::optional<std::uint64_t> version{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_device_kind, (), (name, version))

/// Fails with `invalid` if a kind checks shadows against this schema.
base::result<void> check_no_kind_uses(actors::node& node,
                                      std::string_view schema);

} // namespace troupe::admin::ops
