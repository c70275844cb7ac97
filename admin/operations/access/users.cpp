#include "admin/operations/access/users.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/access/api_scopes.hpp"
#include "admin/operations/access/login_limits.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/address.hpp"
#include "base/secrets.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

/// The users that an administrator of `manager` may see.
std::vector<person> users_of(actors::node& node, const std::string& manager) {
  std::vector<person> users;
  for (auto& user : person_table(node.shared().records).all())
    if (manages(manager, user.value.tenant))
      users.push_back(std::move(user.value));
  return users;
}

} // namespace

base::error no_such_user(const std::string& name) {
  return not_found("there is no user " + in_quotes(name)
                   + " of the dashboard; troupe ctl user list shows all users");
}

base::error managed_by_backend(const person& user) {
  return invalid(
    user.backend == user_backend::ldap
      ? "the password and the role of an LDAP user come from the directory; "
        "change them there"
      : "the password, the second factor and the role of this user come from "
        "the OpenID provider; change them there");
}

base::result<scoped_role> grant_user_role(actors::node& node,
                                          const std::string& text,
                                          const std::string& manager) {
  const auto role = scoped_role_from(text);
  if (!role || !is_user_role(*role))
    return invalid("the role has to be " + std::string{user_role_names}
                   + ", not "
                   + server::printable(server::shortened(text, 128)));
  if (const auto allowed = check_grant(node, *role, manager); !allowed)
    return allowed.error();
  return *role;
}

operation_result create_user::run(const operation_context& context) const {
  if (!is_user_name(name))
    return invalid(
      "a user name has to have 1 to 100 bytes, without control characters");
  if (name.starts_with(person::directory_prefix))
    return invalid("names that begin with ldap: are reserved for LDAP users");
  if (name.starts_with(person::provider_prefix))
    return invalid(
      "names that begin with oidc: are reserved for single sign-on");
  const auto granted = grant_user_role(
    context.node, role.empty() ? role_text(api_role::viewer, manager) : role,
    manager);
  if (!granted)
    return granted.error();
  if (!scopes.empty() && scopes != payloads_scope)
    return invalid("the only scope of a user is payloads, not "
                   + in_quotes(scopes));
  if (!manager.empty()
      && users_of(context.node, manager).size() >= tenant_credentials_max)
    return base::error{base::error_kind::exhausted,
                       "a tenant can have at most "
                         + std::to_string(tenant_credentials_max)
                         + " dashboard users; delete one first"};
  person user;
  user.has_payloads_scope = !scopes.empty();
  user.name = name;
  user.role = granted->role;
  user.tenant = granted->tenant;
  user.description = note;
  user.sponsors = sponsors;
  if (auto wrong = set_password(user, password); !wrong.empty())
    return invalid(std::move(wrong));
  const auto added = add_user(context.node, std::move(user));
  if (!added)
    return added.error();
  auto reply = person_object(*added);
  if (generated)
    reply["password"] = password;
  return json::value(std::move(reply));
}

std::string create_user::log_text() const {
  return log_word(name) + (role.empty() ? "" : " --role " + log_word(role));
}

operation_result list_users::run(const operation_context& context) const {
  json::array rows;
  for (const auto& user : users_of(context.node, manager)) {
    auto row = person_object(user);
    if (user.name == reader && !user.confirmation_code.empty())
      row["confirmation_code"] = user.confirmation_code;
    rows.emplace_back(std::move(row));
  }
  return json::value(std::move(rows));
}

operation_result delete_user::run(const operation_context& context) const {
  const auto edit = [&](std::optional<person>& user) -> base::result<void> {
    if (!user || !manages(manager, user->tenant))
      return no_such_user(name);
    user.reset();
    return {};
  };
  const auto deleted =
    person_table(context.node.shared().records).change(name, edit);
  if (!deleted)
    return deleted.error();
  return json::value{{"username", name}, {"deleted", true}};
}

std::string delete_user::log_text() const { return log_word(name); }

operation_result change_user_mfa::run(const operation_context& context) const {
  if (action != "require" && action != "reset" && action != "disable")
    return invalid("the action has to be require, reset or disable, not "
                   + in_quotes(action));
  const auto changed = change_user(context.node, name, manager,
                                   [&](person& user) -> base::result<void> {
                                     if (user.backend == user_backend::oidc)
                                       return managed_by_backend(user);
                                     if (action != "require") {
                                       user.totp = {};
                                       end_logins(user);
                                     }
                                     user.totp.required = action != "disable";
                                     return {};
                                   });
  if (!changed)
    return changed.error();
  return json::value(person_object(*changed));
}

std::string change_user_mfa::log_text() const {
  return log_word(name) + ' ' + log_word(action);
}

operation_result confirm_user::run(const operation_context& context) const {
  const auto confirm = [this](person& user) -> base::result<void> {
    const auto persons = persons_of(user);
    if (persons.size() == 1)
      return conflict(
        "the user counts as nobody else, and needs no confirmation");
    if (by.empty() || devices::common_person(by, persons) != nullptr)
      return base::error{
        base::error_kind::forbidden,
        "you count as this user, or as someone who has set the user's password "
        "or role; ask a third administrator, or use troupe ctl user confirm"};
    if (user.confirmation_code.empty())
      return conflict("the user has to change their own password first");
    if (!base::equal_in_constant_time(code, user.confirmation_code))
      return conflict("the confirmation code is wrong; ask the user for the "
                      "code that the list of dashboard users shows them");
    user.sponsors.clear();
    user.confirmation_code.clear();
    return {};
  };
  const auto changed = change_user(context.node, name, manager, confirm);
  if (!changed)
    return changed.error();
  return json::value(person_object(*changed));
}

std::string confirm_user::log_text() const { return log_word(name); }

operation_result unlock_login::run(const operation_context& context) const {
  const auto parsed = auth::address::parse(address);
  if (name.empty() && address.empty())
    return invalid("name the user to unlock, or an address with --address");
  if (!address.empty() && !parsed)
    return invalid(in_quotes(address)
                   + " is not an IP address such as 192.0.2.7");
  // An LDAP user can be locked before their first login has added them.
  if (!name.empty() && !name.starts_with(person::directory_prefix)
      && !find_user(context.node, name))
    return no_such_user(name);
  if (!name.empty())
    login_limits::of_process().unlock_name(name);
  if (parsed)
    login_limits::of_process().unlock_address(parsed->to_string());
  return json::value(json::object{{"unlocked", true}});
}

std::string unlock_login::log_text() const {
  return log_word(name)
         + (address.empty() ? "" : " --address " + log_word(address));
}

std::optional<person> find_user(actors::node& node, const std::string& name) {
  return person_table(node.shared().records).find(name);
}

base::result<person> add_user(actors::node& node, person user) {
  const auto stored =
    person_table(node.shared().records).put(user.name, user, 0);
  if (actors::is_outdated(stored))
    return base::error{base::error_kind::exists,
                       "there is a user " + in_quotes(user.name)
                         + " already: delete it first, or choose another name"};
  if (!stored)
    return stored.error();
  return user;
}

base::result<person> change_user(actors::node& node, const std::string& name,
                                 const std::string& manager,
                                 const user_change& change) {
  person changed;
  const auto edit = [&](std::optional<person>& user) -> base::result<void> {
    if (!user || !manages(manager, user->tenant))
      return no_such_user(name);
    changed = *user;
    auto accepted = change(changed);
    user = changed;
    return accepted;
  };
  const auto stored = person_table(node.shared().records).change(name, edit);
  if (!stored)
    return stored.error();
  return changed;
}

operation_list user_operations() {
  return entries_of<create_user, list_users, delete_user, change_user_mfa,
                    confirm_user, unlock_login>;
}

} // namespace troupe::admin::ops
