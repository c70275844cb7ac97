#pragma once
// Operations on the users of the dashboard. `manager` is the tenant of the
// administrator who asks, and is empty for the head office.

#include "admin/operations/access/people.hpp"
#include "admin/operations/operation.hpp"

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
  std::string manager{};
  devices::person_list sponsors{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(create_user, (),
                      (name, role, note, password, generated, scopes, manager,
                       sponsors))

struct list_users {
  static constexpr operation_traits traits{.name = "user list",
                                           .scope = operation_scope::shared};
  std::string manager{};
  std::string reader{}; ///< Only this user's confirmation code is shown.
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_users, (), (manager, reader))

struct delete_user {
  static constexpr operation_traits traits{
    .name = "user delete", .changes = true, .replicated = true};
  std::string name{};
  std::string manager{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_user, (), (name, manager))

struct change_user_mfa {
  static constexpr operation_traits traits{
    .name = "user mfa", .changes = true, .replicated = true};
  std::string name{};
  /// `require` keeps a secret. `reset` discards it and requires a new one.
  /// `disable` discards it.
  std::string action{};
  std::string manager{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(change_user_mfa, (), (name, action, manager))

/// Ends a user's counting as the administrators who have set the password or
/// the role. They could change the password in the user's name, so a further
/// person has to get the code from the real user.
struct confirm_user {
  static constexpr operation_traits traits{
    .name = "user confirm", .changes = true, .replicated = true};
  std::string name{};
  std::string code{}; ///< see `person::confirmation_code`
  std::string manager{};
  devices::person_list by = devices::ctl_persons();
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(confirm_user, (), (name, code, manager, by))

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

base::error no_such_user(const std::string& name);
/// Refuses to change the password or the role of a user who is not local.
base::error managed_by_backend(const person& user);

/// Reads a role of a user, and checks that `manager` may grant it.
base::result<scoped_role> grant_user_role(actors::node& node,
                                          const std::string& text,
                                          const std::string& manager);

std::optional<person> find_user(actors::node& node, const std::string& name);
/// Stores a new user, and waits until that is committed.
base::result<person> add_user(actors::node& node, person user);

/// May refuse the change. It is called again if another change came first.
using user_change = std::function<base::result<void>(person&)>;
/// Changes a user, and waits until that is committed.
base::result<person> change_user(actors::node& node, const std::string& name,
                                 const std::string& manager,
                                 const user_change& change);

} // namespace troupe::admin::ops
