#pragma once
// Finds out who sends a request to the HTTP API, and refuses it if they may
// not.

#include "admin/api/api_call.hpp"
#include "admin/operations/access/api_keys.hpp"
#include "admin/operations/access/login_policy.hpp"
#include "auth/address.hpp"
#include "base/result.hpp"

#include <optional>
#include <string_view>
#include <vector>

namespace troupe::actors {
class tenant_table;
} // namespace troupe::actors

namespace troupe::admin {

/// What stands behind `scheme` in an Authorization header; nullopt: another
/// scheme.
std::optional<std::string_view> credentials_in(std::string_view header,
                                               std::string_view scheme);

/// Reading is free for programs on this machine as long as nobody has a key:
/// whether such a program asks, and neither a proxy nor a stranger's web page.
bool is_local_program(const http_request& request);

/// The answer for an error of `check_route` or `check_targets`.
api_result refusal_of(const base::error& error);

/// The answer to a user who has to change their password first.
api_result password_expired_refusal();

/// Checks a request's origin, credentials, role and scopes. For one thread.
class api_callers {
public:
  api_callers(const config::http& settings, base::token_rate of_each_key);

  struct permission {
    api_caller who{}; ///< also of a refused request, if the caller is known
    std::optional<api_result> refusal{};
    const api_key* key = nullptr; ///< valid until the keys change
  };
  /// @param counts  towards the limit of a key.
  permission check(const http_request& request, const api_call& call,
                   bool counts);
  /// Checks the caller of `/metrics`, or of a route that is as open as that.
  /// @param call  has the role and the scope that a key needs.
  permission check_metrics(const http_request& request, const api_call& call,
                           bool counts);
  /// Whether a request that `check` allowed would still be allowed.
  /// @param authorization  its header
  bool still_allows(std::string_view authorization, const api_request& request);
  /// The client's address, also behind a trusted proxy.
  std::string address_of(const http_request& request) const;

  api_keys& keys() { return keys_; }
  /// To be called when the node has started. The arguments outlive this.
  void begin(actors::record_board& records, const actors::tenant_table& tenants,
             const current_login_policy& logins);
  login_tokens& tokens() { return *tokens_; }

private:
  bool is_cross_site(const http_request& request, const api_call& call) const;
  permission check_credentials(std::string_view authorization,
                               const api_call& call, bool counts);
  permission check_key(std::string_view encoded, const api_call& call,
                       bool counts);
  permission check_token(std::string_view token, const api_call& call);
  /// Whether nobody has a key or a password yet.
  bool nobody_is_known() const;

  std::vector<auth::network> trusted_proxies_;
  std::vector<std::string> allowed_origins_;
  bool metrics_needs_key_;
  bool prometheus_needs_key_;
  actors::record_board* records_ = nullptr;
  const actors::tenant_table* tenants_ = nullptr;
  const current_login_policy* logins_ = nullptr;
  std::optional<login_tokens> tokens_;
  api_keys keys_;
};

} // namespace troupe::admin
