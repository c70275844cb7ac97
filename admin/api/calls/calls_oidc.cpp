// Logins of dashboard users through an OpenID provider. The dashboard begins a
// login, keeps its ticket, and finishes it with the code of the callback.

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/login_answers.hpp"
#include "admin/operations/access/login_attempt.hpp"
#include "admin/operations/access/login_provider.hpp"
#include "admin/operations/access/oidc_claims.hpp"
#include "base/features/logins.hpp"
#include "base/secrets.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/url.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <optional>
#include <span>
#include <string>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace oidc_routes {

std::optional<api_result> why_unusable(api_server& api,
                                       const login_policy& policy) {
  if (!policy.provider)
    return api_result::failure(404, "BACKEND_NOT_FOUND",
                               "single sign-on is off on this node; the "
                               "setting dashboard.sso.oidc.enable turns it on");
  // An older node would take such a user for a local one.
  if (const auto known = actors::require_feature(api.node().shared(),
                                                 base::features::oidc_users);
      !known)
    return to_api(known.error());
  return std::nullopt;
}

api_result refuse_unknown(api_server& api, const api_request& request,
                          const base::error& error) {
  return answer_login(
    api, request, user_backend::oidc, {},
    login_refusal{.why = error.kind == base::error_kind::unavailable
                           ? login_refusal::kind::provider_failed
                           : login_refusal::kind::other,
                  .error = error});
}

api_result begin_login(api_server& api, const api_request& request) {
  const auto policy = policy_in_force(api);
  if (auto refusal = why_unusable(api, policy))
    return std::move(*refusal);
  const auto ticket = base::to_hex(base::random_bytes(32));
  const auto location = policy.provider->begin(oidc_binding{ticket});
  if (!location)
    return refuse_unknown(api, request, location.error());
  return json::value{{"location", *location},
                     {"ticket", ticket},
                     {"dashboard_addr", policy.provider->dashboard_url()}};
}

/// The address is relative, because a proxy may serve the API below any path.
api_result return_to_dashboard(api_server&, const api_request& request) {
  std::string location = "../../../../#/sso";
  char separator = '?';
  for (const auto& [name, value] : request.parameters)
    location.append(1, std::exchange(separator, '&'))
      .append(name)
      .append("=")
      .append(net::drivers::percent_encoded(value));
  api_result answer{302, std::nullopt};
  answer.headers.emplace_back("Location", std::move(location));
  return answer;
}

api_result finish_login(api_server& api, const api_request& request) {
  const auto policy = policy_in_force(api);
  if (auto refusal = why_unusable(api, policy))
    return std::move(*refusal);
  const auto forbid = [&](std::string why) {
    return refuse_unknown(api, request,
                          {base::error_kind::forbidden, std::move(why)});
  };
  const auto& body = request.body.as_object();
  const auto ticket = server::text_in(body, "ticket");
  const oidc_binding binding{ticket};
  if (ticket.empty()
      || !base::equal_in_constant_time(server::text_in(body, "state"),
                                       binding.state))
    return forbid("this login was not begun in this browser tab; begin it "
                  "again");
  const auto code = server::text_in(body, "code");
  if (code.empty()) {
    const auto description = server::text_in(body, "error_description");
    return forbid(
      "the provider has refused the login: "
      + net::drivers::cited(server::text_in(body, "error"))
      + (description.empty() ? "" : ' ' + net::drivers::cited(description)));
  }
  const auto verdict = policy.provider->finish(binding, code);
  if (!verdict)
    return refuse_unknown(api, request, verdict.error());
  login_attempt attempt{api.node(), policy, {}, request.from};
  const auto result = attempt.with_provider(*verdict);
  return answer_login(api, request, user_backend::oidc,
                      {.as = api_caller::kind::person,
                       .name = attempt.name(),
                       .display_name = verdict->display_name},
                      result);
}

constexpr api_field begin_fields[] = {text("backend", "Ignored").outdated()};
constexpr api_field begin_body = object(begin_fields);
constexpr api_field begun_fields[] = {
  text("location", "The provider's login page").must(),
  text("ticket", "A secret that the browser keeps to finish the login").must(),
  text("dashboard_addr", "The dashboard to which the browser returns").must()};
constexpr api_field finish_fields[] = {
  text("ticket", "From the beginning of the login"),
  text("state", "From the provider"),
  text("code", "From the provider, after a success"),
  text("error", "From the provider, after a refusal"),
  text("error_description", "From the provider, after a refusal")};
constexpr api_field finish_body = object(finish_fields);

constexpr api_outcome turned_off{404, "OpenID Connect is off"};
constexpr api_outcome not_upgraded{409,
                                   "The cluster's upgrade is not finished"};
constexpr api_outcome provider_down{503, "The provider has failed"};
constexpr api_outcome begun[] = {
  {200, "Where the browser has to go", object(begun_fields)},
  turned_off,
  not_upgraded,
  provider_down};
constexpr api_outcome returned[] = {
  {302, "To the dashboard, which finishes the login"}};
constexpr api_outcome finished[] = {
  got_login_token,
  {403, "The ticket or the code is wrong, the provider has refused the login, "
        "or the user has no role"},
  turned_off,
  not_upgraded,
  provider_down};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/sso/login/oidc",
   .summary = "Begin a login through the OpenID provider",
   .access = api_access::anybody,
   .answer = &begin_login,
   .outcomes = begun,
   .body = &begin_body,
   .pool = api_pool::provider_logins},
  {.method = api_method::get,
   .path = "/sso/oidc/callback",
   .summary = "Receive the browser back from the OpenID provider",
   .access = api_access::anybody,
   .answer = &return_to_dashboard,
   .parameters = std::span{finish_fields}.subspan(1),
   .outcomes = returned,
   .strictness = api_strictness::lenient}, // Providers add parameters.
  {.method = api_method::post,
   .path = "/sso/oidc/finish",
   .summary = "Finish a login through the OpenID provider, on any node",
   .access = api_access::anybody,
   .answer = &finish_login,
   .outcomes = finished,
   .body = &finish_body,
   .pool = api_pool::provider_logins},
};

} // namespace oidc_routes
} // namespace

std::span<const api_call> oidc_calls() { return oidc_routes::calls; }

} // namespace troupe::admin
