#pragma once
// Operations on the users of the dashboard.

#include "admin/operations/operation.hpp"
#include "admin/operations/people.hpp"

#include <functional>

namespace troupe::admin::ops {

struct create_user {
  static constexpr operation_traits traits{.name = "user create",
                                           .changes = true};
  std::string name{};
  std::string role{}; ///< empty means viewer
  std::string note{};
  std::string password{};
  bool generated = false; ///< the reply then has the password
  std::string scopes{};   ///< `payloads`, or empty
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(create_user, (),
                      (name, role, note, password, generated, scopes))

struct list_users {
  static constexpr operation_traits traits{.name = "user list",
                                           .scope = operation_scope::shared};
  operation_result run(const operation_context& context) const;
};

struct delete_user {
  static constexpr operation_traits traits{
    .name = "user delete", .changes = true, .replicated = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_user, (), (name))

/// Lifts the lock of a user name, of a client address, or of both. Each node
/// counts wrong passwords by itself, so this needs no majority.
struct unlock_login {
  static constexpr operation_traits traits{.name = "user unlock",
                                           .scope = operation_scope::objects,
                                           .changes = true,
                                           .everywhere = true};
  std::string name{};
  std::string address{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(unlock_login, (), (name, address))

std::optional<person> find_user(actors::node& node, const std::string& name);
/// Changes a user with `change`, which may return a refusal, and waits until
/// that is committed.
operation_result change_user(actors::node& node, const std::string& name,
                             const std::function<std::string(person&)>& change);

} // namespace troupe::admin::ops
