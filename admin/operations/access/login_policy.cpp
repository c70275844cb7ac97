#include "admin/operations/access/login_policy.hpp"

#include "admin/operations/access/login_directory.hpp"

#include <stdexcept>

namespace troupe::admin {

login_policy login_policy_of(const config::settings& settings) {
  login_policy policy{.totp_for_all = settings.dashboard.default_mfa
                                      == config::mfa_mechanism::totp,
                      .password_lifetime =
                        settings.dashboard.password_expired_time,
                      .token_lifetime = settings.dashboard.token_expired_time};
  if (!settings.dashboard_ldap.enable)
    return policy;
  auto directory = login_directory::from(settings.dashboard_ldap);
  if (!directory)
    throw std::runtime_error("dashboard.sso.ldap." + directory.error().message);
  policy.directory =
    std::make_shared<const login_directory>(std::move(*directory));
  return policy;
}

} // namespace troupe::admin
