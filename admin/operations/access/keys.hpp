#pragma once
// Operations on the keys of the HTTP API. `manager` is the tenant of the
// administrator who asks, and is empty for the head office.

#include "admin/operations/access/api_keys.hpp"
#include "admin/operations/operation.hpp"

#include <functional>

namespace troupe::admin::ops {

/// The reply has `api_secret`, which is shown only this once.
struct create_key {
  static constexpr operation_traits traits{.name = "api-key create",
                                           .changes = true};
  std::string name{};
  std::string role{};                  ///< empty means administrator
  std::optional<std::string> scopes{}; ///< as `read_scopes` takes them
  std::string expires{};               ///< as `read_expiry` takes it
  std::string note{};
  bool enable = true;
  std::vector<std::string> topics{};
  std::vector<std::string> groups{};
  std::string manager{};
  devices::person_list by = devices::ctl_persons();
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(create_key, (),
                      (name, role, scopes, expires, note, enable, topics,
                       groups, manager, by))

/// Includes the keys of `api_key.bootstrap_file`.
struct list_keys {
  static constexpr operation_traits traits{.name = "api-key list",
                                           .scope = operation_scope::shared};
  operation_result run(const control_context& context) const;
};

struct delete_key {
  static constexpr operation_traits traits{
    .name = "api-key delete", .changes = true, .replicated = true};
  std::string name{};
  std::string manager{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_key, (), (name, manager))

/// Reads a role of a key, and checks that `manager` may grant it.
base::result<scoped_role> grant_key_role(actors::node& node,
                                         const std::string& text,
                                         const std::string& manager);

/// The reply of `list_keys`. For the control thread only.
boost::json::array key_rows(actors::node& node, const node_services& services,
                            const std::string& manager);

/// Changes a key with `change`, and waits until that is committed.
operation_result change_api_key(actors::node& node, const std::string& name,
                                const std::string& manager,
                                const std::function<void(api_key&)>& change);

} // namespace troupe::admin::ops
