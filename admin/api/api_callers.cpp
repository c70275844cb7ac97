#include "admin/api/api_callers.hpp"

#include "actors/routing/metadata/record_board.hpp"
#include "actors/tenants/tenant_table.hpp"
#include "admin/api/api_rights.hpp"
#include "admin/http/request_source.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/token_fields.hpp"
#include "base/ascii.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <string>

namespace troupe::admin {

namespace {

api_result unauthorized(std::string_view code, std::string_view message) {
  auto made = api_result::failure(401, code, message);
  made.headers.emplace_back("WWW-Authenticate", "Basic realm=\"troupe\"");
  return made;
}

} // namespace

std::optional<std::string_view> credentials_in(std::string_view header,
                                               std::string_view scheme) {
  const bool same =
    header.size() > scheme.size() && header[scheme.size()] == ' '
    && base::equal_ignoring_case(header.substr(0, scheme.size()), scheme);
  if (!same)
    return std::nullopt;
  header.remove_prefix(scheme.size());
  header.remove_prefix(std::min(header.size(), header.find_first_not_of(' ')));
  return header;
}

bool is_local_program(const http_request& request) {
  if (!request.from_here)
    return false;
  if (!request.headers.find("Forwarded").empty()
      || !request.headers.find("X-Forwarded-For").empty())
    return false;
  // The page of a stranger may have a name that leads here.
  auto host = request.headers.find("Host");
  if (host.starts_with('['))
    return host.starts_with("[::1]");
  host = host.substr(0, host.find(':'));
  return host.empty() || host == "localhost"
         || (host.starts_with("127.")
             && host.find_first_not_of("0123456789.") == host.npos);
}

api_result refusal_of(const base::error& error) {
  if (error.kind == base::error_kind::not_found)
    return api_result::failure(404, "NOT_FOUND", error.message);
  return error.kind == base::error_kind::forbidden
           ? api_result::failure(403, "UNAUTHORIZED_ROLE", error.message)
           : api_result::failure(400, "BAD_REQUEST", error.message);
}

api_result password_expired_refusal() {
  return api_result::failure(403, "PASSWORD_EXPIRED",
                             "your password has expired: change it with POST "
                             "/users/{username}/change_pwd, and log in again");
}

api_callers::api_callers(const config::http& settings,
                         base::token_rate of_each_key)
  : allowed_origins_(settings.allowed_origins.texts),
    metrics_needs_key_(settings.metrics_needs_key),
    prometheus_needs_key_(settings.prometheus_needs_key),
    keys_(of_each_key) {
  // `server::check_settings` stops the start if one of them is invalid.
  for (const auto& text : settings.trusted_proxies.texts)
    if (const auto parsed = auth::network::parse(text);
        std::holds_alternative<auth::network>(parsed))
      trusted_proxies_.push_back(std::get<auth::network>(parsed));
}

void api_callers::begin(actors::record_board& records,
                        const actors::tenant_table& tenants,
                        const current_login_policy& logins) {
  logins_ = &logins;
  records_ = &records;
  tenants_ = &tenants;
  tokens_.emplace(records);
}

std::string api_callers::address_of(const http_request& request) const {
  return client_address(request, trusted_proxies_);
}

api_callers::permission api_callers::check_key(std::string_view encoded,
                                               const api_call& call,
                                               bool counts) {
  const auto both = base::from_base64(encoded, base::base64::padded);
  const auto colon = both ? both->find(':') : std::string::npos;
  const auto id = colon == std::string::npos
                    ? std::string_view{}
                    : std::string_view{*both}.substr(0, colon);
  const auto* key =
    id.empty() ? nullptr
               : keys_.find(id, std::string_view{*both}.substr(colon + 1),
                            base::wall_ms());
  if (key == nullptr || !tenant_exists(*records_, key->tenant)) {
    // Only the name of a real key is kept: anything else may be a secret.
    const auto* named = keys_.find_by_id(id);
    return {named == nullptr ? api_caller{}
                             : api_caller{api_caller::kind::key, named->name},
            unauthorized("BAD_API_KEY_OR_SECRET",
                         "the API key is unknown or has expired, or its secret "
                         "is wrong; troupe ctl api-key list shows all keys")};
  }
  permission found{{api_caller::kind::key, key->name, key->role,
                    key->role == api_role::administrator
                      || (key->role == api_role::viewer
                          && lists_scope(key->scopes, payloads_scope)),
                    key->tenant, false, key->creators},
                   std::nullopt,
                   key};
  const auto wait =
    counts ? keys_.charge(*key, api_keys::clock::now()) : std::nullopt;
  if (wait) {
    found.refusal = api_result::failure(
      429, "TOO_MANY_REQUESTS",
      "this API key has exceeded api_key.rate_limit; send fewer requests");
    found.refusal->headers.emplace_back("Retry-After",
                                        std::to_string(wait->count()));
  } else if (call.access == api_access::people) {
    found.refusal =
      api_result::failure(401, "API_KEY_NOT_ALLOW",
                          "this call is for dashboard users, not for API keys: "
                          "log in with POST /login, and send the token");
  }
  return found;
}

api_callers::permission api_callers::check_token(std::string_view token,
                                                 const api_call& call) {
  const auto now_ms = base::wall_ms();
  const auto known_revision = records_->last_revision();
  const auto user = tokens_->check(token, now_ms);
  // A 401 would make a dashboard forget a login that is valid.
  if (!user && number_in_token(token, token_field::revision) > known_revision) {
    auto later = api_result::failure(
      503, "SERVICE_UNAVAILABLE",
      "this node has not received your login from the cluster yet; try again");
    later.headers.emplace_back("Retry-After", "1");
    return {{}, std::move(later)};
  }
  const auto policy = logins_->get();
  if (!user || !policy.accepts_token_of(*user)
      || !tenant_exists(*records_, user->tenant))
    return {
      {},
      api_result::failure(
        401, "BAD_TOKEN",
        "the token is invalid or has expired: get a new one with POST /login")};
  const auto remaining = policy.password_expires_in(*user, now_ms);
  permission found{{api_caller::kind::person, user->name, user->role,
                    user->sees_payloads(), user->tenant,
                    remaining && remaining->count() <= 0, persons_of(*user)}};
  found.who.display_name = user->display_name;
  // A provider often takes its users from the directory, and the two accounts
  // of one human must not approve each other's jobs.
  if (user->backend == user_backend::oidc)
    if (const auto twin = std::string{person::directory_prefix}
                          + base::lower_case(user->display_name);
        policy.directory || person_table(*records_).contains(twin))
      found.who.persons.push_back("user " + twin);
  if (found.who.password_expired && !call.allows_expired_password)
    found.refusal = password_expired_refusal();
  return found;
}

bool api_callers::nobody_is_known() const {
  return keys_.empty() && person_table(*records_).size() == 0;
}

api_callers::permission
api_callers::check_credentials(std::string_view authorization,
                               const api_call& call, bool counts) {
  const auto key = credentials_in(authorization, "Basic");
  const auto token = credentials_in(authorization, "Bearer");
  if (!key && !token)
    return {{},
            unauthorized("AUTHORIZATION_HEADER_ERROR",
                         "the Authorization header has to be Basic or Bearer")};
  auto found = key ? check_key(*key, call, counts) : check_token(*token, call);
  if (!found.refusal)
    if (const auto allowed = check_route(found.who, found.key, call); !allowed)
      found.refusal = refusal_of(allowed.error());
  return found;
}

bool api_callers::is_cross_site(const http_request& request,
                                const api_call& call) const {
  if (call.access == api_access::anybody && call.method == api_method::get)
    return false;
  // This GET can consume messages. Over plain HTTP a browser does not say which
  // site has caused a GET, but another site cannot add a header to it.
  const auto lacks = [&](std::string_view name) {
    return request.headers.find(name).empty();
  };
  const auto agent = request.headers.find("User-Agent");
  if (call.target == api_target::subscription && agent.starts_with("Mozilla/")
      && agent.find("PowerShell/") == agent.npos && lacks("Sec-Fetch-Site")
      && lacks("Origin") && lacks("X-Requested-With")
      && !credentials_in(request.headers.find("Authorization"), "Bearer"))
    return true;
  const auto origin = origin_of(request, allowed_origins_);
  if (origin != page_origin::other_host)
    return origin == page_origin::foreign;
  // The dashboard must work behind a proxy that replaces Host. Another site
  // can send neither a token nor a login as JSON, because a browser asks the
  // server first (CORS), and this server never agrees.
  return call.access == api_access::anybody
           ? !request.headers.find("Content-Type")
                .starts_with("application/json")
           : !credentials_in(request.headers.find("Authorization"), "Bearer");
}

api_callers::permission api_callers::check_metrics(const http_request& request,
                                                   const api_call& call,
                                                   bool counts) {
  const auto header = request.headers.find("Authorization");
  if (header.empty() && metrics_needs_key_)
    return {{},
            unauthorized("AUTHORIZATION_HEADER_ERROR",
                         "http.metrics_needs_key is set: send a key and its "
                         "secret with HTTP Basic")};
  const bool hides_names =
    tenants_->has_tenants()
    || (!is_local_program(request) && !nobody_is_known());
  // Credentials that would show nothing more are ignored.
  if (header.empty() || (!metrics_needs_key_ && !hides_names))
    return {{.is_kept_from_names = hides_names}};
  return check_credentials(header, call, counts);
}

api_callers::permission api_callers::check(const http_request& request,
                                           const api_call& call, bool counts) {
  if (is_cross_site(request, call))
    return {{},
            api_result::failure(
              403, "CROSS_SITE_REQUEST",
              "a page of another site caused this request; if that site is "
              "yours, add its origin to http.allowed_origins")};
  if (call.access == api_access::anybody)
    return {};
  if (call.is_scraped && (metrics_needs_key_ || !prometheus_needs_key_))
    return check_metrics(request, call, counts);
  if (const auto header = request.headers.find("Authorization");
      !header.empty())
    return check_credentials(header, call, counts);
  if (!nobody_is_known())
    return {{},
            unauthorized("AUTHORIZATION_HEADER_ERROR",
                         "send a key and its secret with HTTP Basic, or the "
                         "token of POST /login as Bearer")};
  if (is_local_program(request)) {
    if (call.access == api_access::read
        || call.access == api_access::authenticated)
      return {{.is_kept_from_names = tenants_->has_tenants()}};
    if (call.access == api_access::payloads)
      return {{}, refusal_of(payloads_forbidden())};
  }
  return {{},
          unauthorized(
            "AUTHORIZATION_HEADER_ERROR",
            "no API key exists yet, so only read requests from this machine "
            "are allowed; create a key with troupe ctl api-key create NAME")};
}

bool api_callers::still_allows(std::string_view authorization,
                               const api_request& request) {
  if (authorization.empty())
    return nobody_is_known();
  const auto now = check_credentials(authorization, *request.call, false);
  return !now.refusal && now.who.role == request.who.role
         && now.who.tenant == request.who.tenant
         && now.who.sees_payloads == request.who.sees_payloads;
}

} // namespace troupe::admin
