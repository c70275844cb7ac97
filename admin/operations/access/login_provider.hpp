#pragma once
// The OpenID provider through which dashboard users log in, with the code flow.

#include "admin/operations/access/api_role.hpp"
#include "admin/operations/access/group_roles.hpp"
#include "base/result.hpp"
#include "config/sections.hpp"
#include "net/drivers/http_client.hpp"

#include <boost/json/object.hpp>

#include <string>
#include <string_view>

namespace troupe::admin {

struct oidc_binding;

/// A person whom the provider has authenticated.
struct provider_verdict {
  std::string subject{};
  std::string display_name{};
  base::result<scoped_role> role{}; ///< An error says what the person lacks.
};

/// Immutable, so any thread may use it. Logins of operators are rare, so each
/// reads the provider's endpoints and keys anew, and none can be outdated.
///
/// The methods block for at most `request_timeout`. An error of the kind
/// `unavailable` describes the provider, and is only for the log.
class login_provider {
public:
  /// Reads the files that the settings name, and does not connect.
  static base::result<login_provider>
  from(const config::dashboard_oidc& settings);

  const std::string& issuer() const noexcept { return settings_.issuer; }
  /// Ends with a slash.
  const std::string& dashboard_url() const noexcept {
    return settings_.dashboard_addr;
  }

  /// The URL of the provider's login page.
  base::result<std::string> begin(const oidc_binding& binding) const;
  /// Redeems the code with which the provider has sent the browser back.
  base::result<provider_verdict> finish(const oidc_binding& binding,
                                        const std::string& code) const;

private:
  class dialogue;

  std::string redirect_uri() const;
  net::drivers::http_request token_request(const dialogue& provider,
                                           const oidc_binding& binding,
                                           const std::string& code) const;
  /// Also asks the UserInfo endpoint, if the ID token lacks a needed claim.
  boost::json::object claims_for(const dialogue& provider,
                                 const boost::json::object& tokens,
                                 const oidc_binding& binding) const;
  provider_verdict verdict_on(const boost::json::object& claims) const;

  config::dashboard_oidc settings_; ///< with the secret itself, not its file
  net::drivers::http_options options_{};
  group_roles roles_;
};

} // namespace troupe::admin
