#include "admin/operations/access/login_policy.hpp"

#include "admin/operations/access/login_directory.hpp"
#include "admin/operations/access/login_provider.hpp"

#include <stdexcept>

namespace troupe::admin {

namespace {

/// Null if the settings turn the back end off.
template <class Backend, class Settings>
std::shared_ptr<const Backend> login_backend_of(const Settings& settings,
                                                const char* key_prefix) {
  if (!settings.enable)
    return nullptr;
  auto backend = Backend::from(settings);
  if (!backend)
    throw std::runtime_error(key_prefix + backend.error().message);
  return std::make_shared<const Backend>(std::move(*backend));
}

} // namespace

bool login_policy::accepts_token_of(const person& user) const noexcept {
  if (user.backend == user_backend::oidc)
    return provider != nullptr && provider->issuer() == user.issuer;
  return (user.totp.is_enrolled() || !requires_totp(user))
         && (user.backend == user_backend::local || directory != nullptr);
}

login_policy login_policy_of(const config::settings& settings) {
  login_policy policy{.totp_for_all = settings.dashboard.default_mfa
                                      == config::mfa_mechanism::totp,
                      .password_lifetime =
                        settings.dashboard.password_expired_time,
                      .token_lifetime = settings.dashboard.token_expired_time};
  policy.directory = login_backend_of<login_directory>(settings.dashboard_ldap,
                                                       "dashboard.sso.ldap.");
  policy.provider = login_backend_of<login_provider>(settings.dashboard_oidc,
                                                     "dashboard.sso.oidc.");
  return policy;
}

} // namespace troupe::admin
