#include "admin/operations/access/login_attempt.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/access/login_directory.hpp"
#include "admin/operations/access/login_provider.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/totp.hpp"
#include "admin/operations/access/users.hpp"
#include "admin/operations/errors.hpp"
#include "base/ascii.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"

#include <mutex>

namespace troupe::admin {

namespace {

using refusal_kind = login_refusal::kind;

login_refusal refused_with(base::error error) {
  return {.why = refusal_kind::other, .error = std::move(error)};
}

login_result login_result_of(base::result<person>&& stored) {
  if (!stored)
    return refused_with(stored.error());
  return std::move(*stored);
}

/// Hashes one password at a time, and takes as long for an unknown user, so
/// that the time does not tell which users exist.
bool is_local_password(const std::optional<person>& user,
                       std::string_view password) {
  static std::mutex one_at_a_time;
  static const person placeholder = [] {
    person nobody;
    set_password(nobody, "nobody has this password");
    return nobody;
  }();
  const bool is_local = user && user->backend == user_backend::local;
  const std::lock_guard lock(one_at_a_time);
  return has_password(is_local ? *user : placeholder, password) && is_local;
}

/// Changes the user only if the password that was checked is still theirs.
base::result<person> change_checked_user(actors::node& node,
                                         const person& checked,
                                         const ops::user_change& change) {
  return ops::change_user(
    node, checked.name, {}, [&](person& stored) -> base::result<void> {
      if (stored.version != checked.version)
        return ops::conflict("the user was changed meanwhile; log in again");
      return change(stored);
    });
}

base::result<scoped_role> role_of_verdict(const directory_verdict& verdict) {
  if (!verdict.role)
    return base::error{base::error_kind::forbidden,
                       "none of your groups has a role; ask an administrator "
                       "to check dashboard.sso.ldap.roles"};
  return *verdict.role;
}

} // namespace

login_attempt::login_attempt(actors::node& node, login_policy policy,
                             std::string name, std::string address)
  : node_(node),
    policy_(std::move(policy)),
    name_(std::move(name)),
    address_(std::move(address)) {}

std::optional<login_refusal> login_attempt::find_lock() const {
  const auto lock = login_limits::of_process().find_lock(
    name_, address_, login_limits::clock::now());
  if (!lock)
    return std::nullopt;
  return login_refusal{.why = refusal_kind::locked, .lock = *lock};
}

login_refusal login_attempt::count_failure(login_refusal::kind why) const {
  login_limits::of_process().failed(name_, address_,
                                    login_limits::clock::now());
  return {.why = why};
}

login_result login_attempt::check_password(std::string_view password) const {
  if (auto locked = find_lock())
    return std::move(*locked);
  auto user = ops::find_user(node_, name_);
  if (!is_local_password(user, password))
    return count_failure(refusal_kind::wrong_password);
  return std::move(*user);
}

login_result login_attempt::confirm_password(std::string_view password) {
  auto result = check_password(password);
  // A password alone must not earn further guesses at a code.
  if (const auto* user = std::get_if<person>(&result);
      user != nullptr && !policy_.requires_totp(*user))
    login_limits::of_process().unlock_name(name_);
  return result;
}

login_result login_attempt::with_password(std::string_view password,
                                          std::string_view code) {
  auto result = check_password(password);
  const auto* user = std::get_if<person>(&result);
  if (user == nullptr)
    return result;
  // A password of unknown age begins its lifetime now.
  if (user->password_set_ms == 0 && policy_.password_lifetime.count() > 0) {
    const auto dated = change_checked_user(node_, *user, [](person& stored) {
      stored.password_set_ms = base::wall_ms();
      return base::result<void>{};
    });
    if (!dated)
      return refused_with(dated.error());
    return finish(*dated, code);
  }
  return finish(*user, code);
}

login_result login_attempt::with_directory(const std::string& password,
                                           std::string_view code) {
  const auto typed_name = name_;
  const std::string prefix{person::directory_prefix};
  name_ = prefix + base::lower_case(typed_name);
  auto locked = find_lock();
  if (locked)
    return std::move(*locked);
  if (!is_user_name(typed_name) || password.empty())
    return count_failure(refusal_kind::wrong_password);
  const auto verdict = policy_.directory->check(
    typed_name, password, [&](const std::string& directory_spelling) {
      name_ = prefix + directory_spelling;
      locked = find_lock();
      return !locked;
    });
  if (!verdict)
    return login_refusal{.why = refusal_kind::directory_failed,
                         .error = verdict.error()};
  if (locked)
    return std::move(*locked);
  if (!verdict->password_is_right)
    return count_failure(refusal_kind::wrong_password);
  auto result =
    adopt({.name = name_, .hash = {}, .backend = user_backend::ldap},
          role_of_verdict(*verdict));
  if (const auto* user = std::get_if<person>(&result))
    return finish(*user, code);
  return result;
}

login_result login_attempt::with_provider(const provider_verdict& verdict) {
  const auto& issuer = policy_.provider->issuer();
  name_ = provider_user_name(issuer, verdict.subject);
  return adopt({.name = name_,
                .hash = {},
                .backend = user_backend::oidc,
                .issuer = issuer,
                .subject = verdict.subject,
                .display_name = verdict.display_name},
               verdict.role);
}

login_result login_attempt::adopt(person described,
                                  base::result<scoped_role> role) const {
  auto known = ops::find_user(node_, name_);
  // Earlier releases allowed a local user to have a name with the prefix.
  if (known
      && (known->backend != described.backend
          || known->issuer != described.issuer
          || known->subject != described.subject))
    return refused_with(
      ops::conflict("another user has the name " + ops::in_quotes(name_)
                    + "; an administrator has to delete that user first"));
  if (role && !tenant_exists(node_.shared().records, role->tenant))
    role = std::unexpected{
      base::error{base::error_kind::forbidden,
                  "your groups give you a role in the tenant "
                    + ops::in_quotes(role->tenant) + ", which does not exist"}};
  if (!role) {
    if (known) // ends the logins that the user's former groups allowed
      static_cast<void>(ops::change_user(node_, name_, {}, [](person& stored) {
        end_logins(stored);
        return base::result<void>{};
      }));
    return refused_with(role.error());
  }
  const auto has_role = [&role](const person& user) {
    return user.role == role->role && user.tenant == role->tenant;
  };
  const auto assign = [&](person& user) {
    if (user.version.empty() || !has_role(user)) {
      user.role = role->role;
      user.tenant = role->tenant;
      user.has_payloads_scope = false; // it was granted for the former role
      end_logins(user);
    }
    user.display_name = described.display_name;
    return base::result<void>{};
  };
  if (!known) {
    static_cast<void>(assign(described));
    return login_result_of(ops::add_user(node_, std::move(described)));
  }
  if (has_role(*known) && known->display_name == described.display_name)
    return std::move(*known);
  return login_result_of(change_checked_user(node_, *known, assign));
}

login_result login_attempt::finish(const person& user,
                                   std::string_view code) const {
  if (!tenant_exists(node_.shared().records, user.tenant))
    return refused_with(
      {base::error_kind::forbidden,
       "the tenant " + ops::in_quotes(user.tenant) + " no longer exists"});
  login_result result = user;
  if (policy_.requires_totp(user)) {
    if (!code.empty())
      result = use_code(user, code);
    else if (user.totp.is_enrolled())
      result = login_refusal{.why = refusal_kind::code_missing};
    else
      result = begin_enrolment(user);
  }
  if (std::holds_alternative<person>(result))
    login_limits::of_process().unlock_name(name_);
  return result;
}

/// Each request gets a new secret. Otherwise somebody who knows the password
/// could fetch the secret, and wait for the user to confirm it.
login_result login_attempt::begin_enrolment(const person& user) const {
  const auto stored = change_checked_user(node_, user, [](person& current) {
    current.totp.secret = base::random_bytes(totp::secret_bytes);
    return base::result<void>{};
  });
  if (!stored)
    return refused_with(stored.error());
  return login_refusal{.why = refusal_kind::code_missing,
                       .new_secret = stored->totp.secret};
}

/// The code's step is committed against the record's revision, so only one of
/// the nodes that get the same code accepts it.
login_result login_attempt::use_code(const person& user,
                                     std::string_view code) const {
  // Parallel attempts may have used up the guesses during the password's check.
  if (auto locked = find_lock())
    return std::move(*locked);
  bool is_wrong = false;
  auto stored = change_checked_user(
    node_, user, [&](person& current) -> base::result<void> {
      const auto step = totp::verify(current.totp.secret, code, base::wall_ms(),
                                     current.totp.used_step);
      is_wrong = !step;
      if (is_wrong)
        return ops::invalid("the code is wrong");
      if (!current.totp.is_enrolled())
        end_logins(current); // they began without a code
      current.totp.used_step = *step;
      return {};
    });
  if (is_wrong)
    return count_failure(refusal_kind::wrong_code);
  return login_result_of(std::move(stored));
}

} // namespace troupe::admin
