#pragma once
// Access tokens for HTTP services, by OAuth2's grant "client credentials"
// (RFC 6749, section 4.4).

#include "net/drivers/failure.hpp"
#include "net/drivers/http_client.hpp"
#include "net/drivers/settings.hpp"
#include "net/drivers/token_policy.hpp"

#include <condition_variable>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>

namespace troupe::net::drivers {

/// These have no stored defaults, so that a definition without `oauth2` stays
/// readable for the nodes of release 0.11.
inline constexpr auto oauth2_settings = joined(
  std::to_array<setting>({
    {"oauth2.enable", setting::kind::boolean,
     "Whether requests carry an OAuth2 access token, which is fetched with "
     "client credentials."},
    {.name = "oauth2.token_endpoint",
     .help = "The URL that issues tokens.",
     .is_url = true},
    {"oauth2.client_id", setting::kind::text,
     "The broker's client ID at the token service."},
    {"oauth2.client_secret", setting::kind::secret,
     "The broker's client secret at the token service."},
    {"oauth2.scope", setting::kind::text,
     "The scopes to ask for, separated by spaces."},
    {"oauth2.token_endpoint_auth_method", setting::kind::text,
     "Whether the secret is sent in the body, which is the default, or by "
     "Basic authentication.",
     "", false, "client_secret_post|client_secret_basic"},
    {"oauth2.grant_type", setting::kind::text, "The only supported grant.", "",
     false, "client_credentials"},
    timeout_setting("oauth2.timeout",
                    "The time limit for fetching a token, if it is not 5s.",
                    ""),
    {"oauth2.ssl.enable", setting::kind::boolean,
     "TLS is always used if the token endpoint begins with https://."},
    {"oauth2.ssl.verify", setting::kind::text,
     "The token service's certificate is verified unless this is verify_none.",
     "", false, "verify_peer|verify_none"},
    {"oauth2.ssl.cacertfile", setting::kind::text,
     "PEM file of the CAs to trust instead of the system's."},
    {"oauth2.ssl.certfile", setting::kind::text,
     "PEM file of the certificate to show to the server."},
    {"oauth2.ssl.keyfile", setting::kind::text,
     "PEM file of its key, not encrypted."},
    {"oauth2.ssl.server_name_indication", setting::kind::text,
     "The name in the server's certificate, if it is not the host's."},
  }),
  ignored("oauth2.ssl.versions", "oauth2.ssl.ciphers", "oauth2.ssl.depth",
          "oauth2.ssl.reuse_sessions", "oauth2.ssl.secure_renegotiate",
          "oauth2.ssl.log_level", "oauth2.ssl.hibernate_after",
          "oauth2.ssl.middlebox_comp_mode", "oauth2.ssl.partial_chain"));

/// The token service fails. The kind is never `rejected`, because no message or
/// client is to blame.
struct missing_token : failure {
  using failure::failure;
};

/// Has the token of one definition, for all of its workers. Thread-safe. It has
/// no thread of its own: the first caller that needs a new token fetches it,
/// and the others go on with the old one, or else wait for the result.
/// Its calls throw `missing_token`, or another `failure`.
class token_source {
public:
  /// Sends nothing yet.
  /// @param checked  has `oauth2_settings`, and perhaps `headers`.
  /// @returns null unless OAuth2 is enabled.
  /// @throws bad_setting
  static std::shared_ptr<token_source> of(const boost::json::object& checked);
  /// @throws bad_setting  if the `headers` of `given` have Authorization.
  static void refuse_own_authorization(const boost::json::object& given,
                                       const std::string& where);

  /// @param given  the member `oauth2`
  explicit token_source(const boost::json::object& given);

  /// A valid token. A health check calls this too, which renews the token of an
  /// idle definition.
  std::string token(const std::stop_token& stop) { return take({}, stop); }
  /// Sends `request` with the token. After a 401 it is sent once more with a
  /// new token. A 401 is never returned, and an error's body has no token.
  http_response ask(http_client& client, const http_request& request,
                    const std::stop_token& stop);

private:
  /// @param refused  a token that has got a 401, or empty
  std::string take(const std::string& refused, const std::stop_token& stop);
  /// Releases `lock` while it waits for the token service.
  void fetch(std::unique_lock<std::mutex>& lock, const std::stop_token& stop);

  http_options service_;
  http_request request_;
  std::mutex mutex_;
  std::condition_variable_any has_fetched_;
  token_policy policy_;
  bool is_fetching_ = false;
  outcome last_fetch_;
};

} // namespace troupe::net::drivers
