#pragma once
// Operations on one device. The replies are those of `device_view` unless said
// otherwise, and `tenant` is the caller's.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// The reply also has `secret` if the broker has generated one.
struct create_device {
  static constexpr operation_traits traits{.name = "device create",
                                           .changes = true};
  std::string name{};
  std::string tenant{};
  std::string kind{};
  std::string group{}; ///< an ID or a path; empty: none
  bool disabled = false;
  std::string gateway{};
  std::string attributes{}; ///< a JSON object of texts
  /// As in `add_device_credential`; the type may also be `none`.
  std::string credential{};
  std::optional<std::string> secret{};
  std::string fingerprint{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(create_device, (),
                      (name, tenant, kind, group, disabled, gateway, attributes,
                       credential, secret, fingerprint))

/// Without a value, a field stays as it is. Empty text removes it.
struct change_device {
  static constexpr operation_traits traits{.name = "device set",
                                           .changes = true};
  std::string name{};
  std::string tenant{};
  std::optional<std::uint64_t> version{};
  std::optional<std::string> kind{};
  std::optional<std::string> group{};
  std::optional<bool> enabled{};
  std::optional<std::string> gateway{};
  std::optional<std::string> attributes{}; ///< replaces all of them
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(change_device, (),
                      (name, tenant, version, kind, group, enabled, gateway,
                       attributes))

struct show_device {
  static constexpr operation_traits traits{.name = "device show",
                                           .scope = operation_scope::shared};
  std::string name{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_device, (), (name, tenant))

/// Also deletes the device's shadows and its session.
struct delete_device {
  static constexpr operation_traits traits{.name = "device delete",
                                           .changes = true};
  std::string name{};
  std::string tenant{};
  std::optional<std::uint64_t> version{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_device, (), (name, tenant, version))

/// Replies with a `credential_view`, and with `secret` if it was generated.
struct add_device_credential {
  static constexpr operation_traits traits{.name = "device add-credential",
                                           .changes = true};
  std::string name{};
  std::string tenant{};
  /// `secret`, `signed` or `certificate`. By default, a fingerprint means a
  /// certificate, and the kind's `signed_login` decides between the others.
  std::string type{};
  std::optional<std::string> secret{}; ///< nullopt: one is generated
  std::string fingerprint{};
  bool rotate = false; ///< see `devices::rotate_credential`
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(add_device_credential, (),
                      (name, tenant, type, secret, fingerprint, rotate))

struct delete_device_credential {
  static constexpr operation_traits traits{.name = "device delete-credential",
                                           .changes = true};
  std::string name{};
  std::string id{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_device_credential, (), (name, id, tenant))

} // namespace troupe::admin::ops
