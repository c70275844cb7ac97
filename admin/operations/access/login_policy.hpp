#pragma once
// What the settings demand of the logins of dashboard users.

#include "admin/operations/access/people.hpp"

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>

namespace troupe::config {
struct settings;
} // namespace troupe::config

namespace troupe::admin {

class login_directory;
class login_provider;

struct login_policy {
  bool totp_for_all = false;
  std::chrono::milliseconds password_lifetime{0}; ///< 0: no limit
  std::chrono::milliseconds token_lifetime = std::chrono::hours{8};
  std::shared_ptr<const login_directory> directory{}; ///< null: LDAP is off
  std::shared_ptr<const login_provider> provider{};   ///< null: OIDC is off

  /// An OpenID provider asks for its own second factor.
  bool requires_totp(const person& user) const noexcept {
    return user.backend != user_backend::oidc
           && (totp_for_all || user.totp.required || user.totp.is_enrolled());
  }
  /// Whether a token that the user got earlier still counts.
  bool accepts_token_of(const person& user) const noexcept;
  /// 0 or less if the password has expired; nullopt if it does not expire.
  std::optional<std::chrono::seconds>
  password_expires_in(const person& user, std::int64_t now_ms) const noexcept {
    if (password_lifetime.count() == 0 || user.password_set_ms == 0)
      return std::nullopt;
    return std::chrono::ceil<std::chrono::seconds>(
      password_lifetime
      - std::chrono::milliseconds{now_ms - user.password_set_ms});
  }
};

/// Reads the files that the settings name.
/// @throws std::runtime_error  with the setting that is wrong
login_policy login_policy_of(const config::settings& settings);

/// The policy in force, which a reload replaces. Thread-safe.
class current_login_policy {
public:
  login_policy get() const {
    const std::lock_guard lock(mutex_);
    return policy_;
  }
  void set(login_policy next) {
    const std::lock_guard lock(mutex_);
    policy_ = std::move(next);
  }

private:
  mutable std::mutex mutex_;
  login_policy policy_;
};

} // namespace troupe::admin
