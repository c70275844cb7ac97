#include "admin/operations/access/login_provider.hpp"

#include "admin/operations/access/oidc_claims.hpp"
#include "admin/operations/access/people.hpp"
#include "admin/operations/errors.hpp"
#include "auth/backends/jwt_key_set.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/settings.hpp"
#include "net/drivers/url.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <chrono>
#include <initializer_list>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::admin {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

constexpr std::string_view secret_by_basic = "client_secret_basic";
constexpr std::string_view secret_in_body = "client_secret_post";
constexpr std::size_t provider_answer_max = std::size_t{1} << 20;

std::string form_of(
  std::initializer_list<std::pair<std::string_view, std::string_view>> fields) {
  std::string form;
  for (const auto& [name, value] : fields)
    form.append(form.empty() ? "" : "&")
      .append(name)
      .append("=")
      .append(drivers::percent_encoded(value));
  return form;
}

/// An empty object if the body is none.
json::object object_in_body(const drivers::http_response& response) {
  boost::system::error_code error;
  const auto parsed = json::parse(response.body, error);
  return parsed.is_object() ? parsed.get_object() : json::object{};
}

/// The error quotes only OAuth's fields, because a body may contain tokens.
json::object successful_object(const drivers::http_response& response,
                               const std::string& endpoint) {
  auto fields = object_in_body(response);
  if (response.status == 200 && !fields.empty())
    return fields;
  auto why =
    endpoint + " answered with HTTP status " + std::to_string(response.status);
  if (fields.empty())
    why += ", and without a JSON object";
  for (const auto* name : {"error", "error_description"})
    if (fields.contains(name))
      why.append(": ").append(server::text_in(fields, name));
  throw drivers::misconfigured(why);
}

drivers::url plain_url(const std::string& text, const std::string& name) {
  if (text.find_first_of("?# ") != std::string::npos)
    throw drivers::bad_setting{name + ": must have no query, # or space"};
  return drivers::parse_url(text, name);
}

drivers::http_options provider_options(const config::dashboard_oidc& from) {
  const bool verifies = from.tls_verify == config::server_verify::verify_peer;
  auto issuer = plain_url(from.issuer, "issuer");
  if (!issuer.https && !(from.cacertfile + from.certfile).empty())
    throw drivers::bad_setting{"issuer: must begin with https://, because the "
                               "settings of ssl ask for TLS"};
  json::object all;
  all["ssl"] = {{"enable", issuer.https},
                {"verify", verifies ? "verify_peer" : "verify_none"},
                {"cacertfile", from.cacertfile},
                {"certfile", from.certfile},
                {"keyfile", from.keyfile}};
  auto options = drivers::http_options_of(all, std::move(issuer));
  options.response_max = provider_answer_max;
  return options;
}

} // namespace

/// The requests of one step of a login, which share a deadline. It begins with
/// the discovery document. All methods throw `drivers::failure`.
class login_provider::dialogue {
public:
  dialogue(drivers::http_options options,
           const config::dashboard_oidc& settings)
    : options_(std::move(options)),
      deadline_(clock::now() + settings.request_timeout) {
    const auto& issuer = settings.issuer;
    const auto address = issuer.substr(0, issuer.find_last_not_of('/') + 1)
                         + "/.well-known/openid-configuration";
    metadata_ = successful_object(
      send(drivers::parse_url(address, "issuer"), {.method = "GET"}),
      issuer_for_log(address));
    if (const auto own = server::text_in(metadata_, "issuer"); own != issuer)
      throw drivers::misconfigured(
        "the setting issuer has to equal the provider's own, which is "
        + issuer_for_log(own));
  }

  const json::object& metadata() const noexcept { return metadata_; }

  /// @param name  of a URL in the discovery document
  drivers::url endpoint(const std::string& name) const {
    auto url = drivers::parse_url(server::text_in(metadata_, name), name);
    if (options_.base.https && !url.https)
      throw drivers::misconfigured(name + " lacks the issuer's https://");
    return url;
  }

  drivers::http_response ask(const std::string& name,
                             drivers::http_request request) const {
    return send(endpoint(name), std::move(request));
  }

private:
  using clock = std::chrono::steady_clock;

  drivers::http_response send(const drivers::url& to,
                              drivers::http_request request) const {
    using std::chrono::milliseconds;
    auto options = options_;
    options.base = to;
    options.tls.enable = to.https;
    options.connect_timeout = options.request_timeout =
      std::max(milliseconds{1}, // 0 would mean no limit
               std::chrono::ceil<milliseconds>(deadline_ - clock::now()));
    request.target = to.path + (to.query.empty() ? "" : '?' + to.query);
    return drivers::http_client{options}.ask(request, {});
  }

  drivers::http_options options_;
  clock::time_point deadline_;
  json::object metadata_;
};

base::result<login_provider>
login_provider::from(const config::dashboard_oidc& settings) {
  login_provider provider;
  auto& own = provider.settings_;
  own = settings;
  try {
    provider.options_ = provider_options(settings);
    plain_url(settings.dashboard_addr, "dashboard_addr");
    own.secret =
      drivers::secret_of(json::object{{"secret", settings.secret}}, "secret");
  } catch (const drivers::bad_setting& wrong) {
    return ops::invalid(wrong.what());
  }
  if (!own.dashboard_addr.ends_with('/'))
    own.dashboard_addr += '/';
  if (settings.clientid.empty())
    return ops::invalid("clientid: has to be the client's ID at the provider");
  const auto& methods = settings.preferred_auth_methods.texts;
  if (methods.empty() || std::ranges::any_of(methods, [](const auto& method) {
        return method != secret_by_basic && method != secret_in_body;
      }))
    return ops::invalid("preferred_auth_methods: has to list "
                        "client_secret_basic, client_secret_post or both");
  auto roles =
    group_roles::parse(settings.roles.texts, group_roles::naming::exact);
  if (!roles)
    return roles.error();
  provider.roles_ = std::move(*roles);
  return provider;
}

std::string login_provider::redirect_uri() const {
  return dashboard_url() + "api/v5/sso/oidc/callback";
}

base::result<std::string>
login_provider::begin(const oidc_binding& binding) const {
  std::string page;
  auto outcome = drivers::attempt([&] {
    const dialogue provider{options_, settings_};
    const std::string name = "authorization_endpoint";
    const bool has_query = !provider.endpoint(name).query.empty();
    page = server::text_in(provider.metadata(), name) + (has_query ? '&' : '?');
  });
  if (outcome.what != drivers::outcome::kind::done)
    return ops::unavailable(std::move(outcome.reason));
  std::string scope = "openid";
  for (const auto& further : settings_.scopes.texts)
    if (further != "openid")
      scope.append(" ").append(further);
  return page
         + form_of({{"response_type", "code"},
                    {"client_id", settings_.clientid},
                    {"redirect_uri", redirect_uri()},
                    {"scope", scope},
                    {"state", binding.state},
                    {"nonce", binding.nonce},
                    {"code_challenge", binding.code_challenge},
                    {"code_challenge_method", "S256"}});
}

drivers::http_request
login_provider::token_request(const dialogue& provider,
                              const oidc_binding& binding,
                              const std::string& code) const {
  drivers::http_request request{
    .headers = "Content-Type: application/x-www-form-urlencoded\n",
    .body = form_of({{"grant_type", "authorization_code"},
                     {"code", code},
                     {"redirect_uri", redirect_uri()},
                     {"code_verifier", binding.code_verifier}})};
  const auto& preferred = settings_.preferred_auth_methods.texts;
  const auto common = std::ranges::find_first_of(
    preferred, server::texts_in(provider.metadata(),
                                "token_endpoint_auth_methods_supported"));
  const auto& method = common == preferred.end() ? preferred.front() : *common;
  const auto& id = settings_.clientid;
  const auto& secret = settings_.secret;
  if (secret.empty())
    request.body += '&' + form_of({{"client_id", id}});
  else if (method == secret_in_body)
    request.body +=
      '&' + form_of({{"client_id", id}, {"client_secret", secret}});
  else // RFC 6749, 2.3.1, encodes both parts.
    request.headers += "Authorization: Basic "
                       + base::to_base64(drivers::percent_encoded(id) + ':'
                                           + drivers::percent_encoded(secret),
                                         base::base64::padded)
                       + '\n';
  return request;
}

json::object login_provider::claims_for(const dialogue& provider,
                                        const json::object& tokens,
                                        const oidc_binding& binding) const {
  const auto key_set = provider.ask("jwks_uri", {.method = "GET"});
  successful_object(key_set, "jwks_uri");
  auto verified =
    auth::backends::jwt_key_set::from_jwks(key_set.body)
      .and_then([&](const auto& keys) {
        return verified_claims(
          server::text_in(tokens, "id_token"), keys,
          {issuer(), settings_.clientid, binding.nonce, base::wall_ms()});
      });
  if (!verified)
    throw drivers::misconfigured(verified.error().message);
  auto claims = std::move(*verified);
  const std::string endpoint = "userinfo_endpoint";
  if (!provider.metadata().contains(endpoint)
      || (claim_texts(claims, settings_.roles_claim)
          && fill_with_claims(settings_.name_var, claims)))
    return claims;
  const auto access_token = server::text_in(tokens, "access_token");
  if (access_token.empty() || server::printable(access_token) != access_token)
    throw drivers::misconfigured("the access token is missing or malformed");
  const auto further = successful_object(
    provider.ask(endpoint,
                 {.method = "GET",
                  .headers = "Authorization: Bearer " + access_token + '\n'}),
    endpoint);
  if (server::text_in(further, "sub") != server::text_in(claims, "sub"))
    throw drivers::misconfigured(endpoint + " describes another sub");
  for (const auto& claim : further)
    claims.emplace(claim.key(), claim.value()); // The ID token's claims stay.
  return claims;
}

provider_verdict login_provider::verdict_on(const json::object& claims) const {
  provider_verdict verdict{.subject = server::text_in(claims, "sub")};
  verdict.display_name = server::shortened(
    fill_with_claims(settings_.name_var, claims)
      .or_else([&] { return fill_with_claims("${email}", claims); })
      .value_or(verdict.subject),
    person::name_max);
  const auto groups = claim_texts(claims, settings_.roles_claim);
  const auto claim = ops::in_quotes(settings_.roles_claim);
  if (auto role = roles_.role_of(groups.value_or(std::vector<std::string>{})))
    verdict.role = std::move(*role);
  else
    verdict.role = std::unexpected{base::error{
      base::error_kind::forbidden,
      groups ? "no value of your claim " + claim
                 + " has a role; ask an administrator to check "
                   "dashboard.sso.oidc.roles"
             : "the provider has sent no claim " + claim
                 + ", so you have no role; ask an administrator to give you a "
                   "group, and to add that claim to the ID token"}};
  return verdict;
}

base::result<provider_verdict>
login_provider::finish(const oidc_binding& binding,
                       const std::string& code) const {
  std::optional<json::object> claims;
  const std::vector<std::string> secrets{
    settings_.secret, drivers::percent_encoded(settings_.secret)};
  auto outcome = drivers::attempt(
    [&] {
      const dialogue provider{options_, settings_};
      const std::string endpoint = "token_endpoint";
      const auto response =
        provider.ask(endpoint, token_request(provider, binding, code));
      if (server::text_in(object_in_body(response), "error") != "invalid_grant")
        claims =
          claims_for(provider, successful_object(response, endpoint), binding);
    },
    secrets);
  if (outcome.what != drivers::outcome::kind::done)
    return ops::unavailable(std::move(outcome.reason));
  if (!claims)
    return base::error{base::error_kind::forbidden,
                       "the login has expired or was used already; begin it "
                       "again"};
  return verdict_on(*claims);
}

} // namespace troupe::admin
