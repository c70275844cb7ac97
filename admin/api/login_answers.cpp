#include "admin/api/login_answers.hpp"

#include "admin/api/api_audit.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/operations/access/totp.hpp"
#include "admin/operations/node_services.hpp"
#include "base/version.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/monitoring/login_metrics.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <chrono>
#include <string_view>
#include <utility>
#include <variant>

namespace troupe::admin {

namespace json = boost::json;

namespace {

api_result login_locked(const login_limits::lock& lock) {
  const auto seconds = lock.remaining.count();
  auto refusal = api_result::failure(
    429, "TOO_MANY_REQUESTS",
    std::string{"too many wrong passwords or codes "}
      + (lock.of_address ? "from this address" : "for this user name")
      + ": try again in " + std::to_string((seconds + 59) / 60)
      + " minutes, or have an administrator run troupe ctl user unlock");
  refusal.headers.emplace_back("Retry-After", std::to_string(seconds));
  return refusal;
}

api_result code_refused(std::string_view error, std::string_view message) {
  auto refusal = api_result::failure(401, "BAD_MFA_TOKEN", message);
  auto& fields = refusal.body->as_object();
  fields["error"] = error;
  fields["mechanism"] = "totp";
  return refusal;
}

api_result code_missing(const std::string& name, const std::string& secret) {
  auto refusal = code_refused(
    "missing_mfa_token",
    secret.empty()
      ? "repeat the login with the code of your authenticator app in mfa_token"
      : "add the secret to an authenticator app, and repeat the login with its "
        "code in mfa_token");
  if (!secret.empty()) {
    auto& fields = refusal.body->as_object();
    fields["secret"] = totp::to_base32(secret);
    fields["uri"] = totp::enrolment_uri(name, secret);
  }
  return refusal;
}

api_result admit_user(api_server& api, const api_request& request,
                      const person& user) {
  const auto policy = policy_in_force(api);
  const auto now_ms = base::wall_ms();
  const auto token = api.tokens().make(user, now_ms, policy.token_lifetime);
  if (token.empty())
    return api_result::failure(503, "SERVICE_UNAVAILABLE",
                               "the cluster has no quorum; try again when a "
                               "majority of the nodes is available");
  const auto role = role_text(user.role, user.tenant);
  json::object answer{
    {"token", token},
    {"username", user.name},
    {"backend", backend_name(user.backend)},
    {"role", role},
    {"namespace", text_or_null(user.tenant)},
    {"payloads", user.sees_payloads()},
    {"version", TROUPE_VERSION},
    {"license", json::object{{"edition", "opensource"}}},
    {"expires_in", policy.token_lifetime / std::chrono::seconds{1}}};
  if (!user.display_name.empty())
    answer["display_name"] = user.display_name;
  const auto remaining = policy.password_expires_in(user, now_ms);
  if (remaining)
    answer["password_expire_in_seconds"] = remaining->count();
  audit_login(
    api, request,
    {.as = api_caller::kind::person,
     .name = user.name,
     .tenant = user.tenant,
     .display_name = user.display_name},
    audit_kind::login, 200,
    "as " + role + (user.totp.is_enrolled() ? ", with a TOTP code" : "")
      + (remaining && remaining->count() <= 0 ? ", password expired" : ""));
  return json::value(std::move(answer));
}

} // namespace

login_policy policy_in_force(api_server& api) {
  return api.runner().services().logins.get();
}

void audit_login(api_server& api, const api_request& request, api_caller who,
                 audit_kind kind, unsigned status, std::string detail) {
  auto event = audit_event_of(kind, request, request.path);
  who.name = server::shortened(who.name, person::directory_prefix.size()
                                           + person::name_max);
  event.who = caller_name(who);
  event.tenant = who.tenant;
  event.status = status;
  event.detail = std::move(detail);
  api.audit().note(std::move(event));
}

api_result refuse_login(api_server& api, const api_request& request,
                        const api_caller& who, const login_refusal& refusal,
                        api_result if_wrong) {
  using reason = login_refusal::kind;
  const auto& name = who.name;
  const auto warn = [&](const std::string& why) {
    const auto line = "a dashboard login failed " + why + " for "
                      + server::printable(server::shortened(name, 64))
                      + " from " + request.from;
    api.on_control(
      [&](server::broker& broker) { broker.log().warning("login", line); });
  };
  auto answer = std::move(if_wrong);
  auto kind = audit_kind::login_failed;
  std::string detail;
  switch (refusal.why) {
  case reason::wrong_password:
    detail = "wrong name or password";
    warn("with a wrong password");
    break;
  case reason::locked:
    detail = "locked";
    answer = login_locked(refusal.lock);
    break;
  case reason::code_missing:
    kind = audit_kind::login;
    detail = refusal.new_secret.empty() ? "asked for a TOTP code"
                                        : "began to enrol for TOTP";
    answer = code_missing(name, refusal.new_secret);
    break;
  case reason::wrong_code:
    detail = "wrong or used TOTP code";
    warn("with a wrong TOTP code");
    answer = code_refused("bad_mfa_token",
                          "the code is wrong or was used already; enter the "
                          "next code that your authenticator app shows");
    break;
  case reason::directory_failed:
    // Anybody can send a login, so only the log describes the directory.
    detail = "the LDAP directory failed";
    api.runner().log_error("login", "the LDAP directory failed a dashboard "
                                    "login: "
                                      + refusal.error.message);
    answer = api_result::failure(
      503, "SERVICE_UNAVAILABLE",
      "the LDAP directory cannot check your password now, and the broker's log "
      "says why; try again later, or log in as a local user");
    break;
  case reason::provider_failed:
    detail = "the OpenID provider failed";
    api.runner().log_error("login", "the OpenID provider failed a dashboard "
                                    "login: "
                                      + refusal.error.message);
    answer = api_result::failure(
      503, "SERVICE_UNAVAILABLE",
      "the OpenID provider cannot log you in now, and the broker's log says "
      "why; try again later, or log in as a local user");
    break;
  case reason::other:
    detail = refusal.error.message;
    answer = to_api(refusal.error);
    break;
  }
  audit_login(api, request, who, kind, answer.status, std::move(detail));
  return answer;
}

api_result answer_login(api_server& api, const api_request& request,
                        user_backend backend, const api_caller& who,
                        const login_result& result) {
  using outcome = server::login_outcome;
  const auto* refusal = std::get_if<login_refusal>(&result);
  auto if_wrong =
    api_result::failure(401, "BAD_USERNAME_OR_PWD",
                        backend != user_backend::local
                          ? "the user name or the password is wrong"
                          : "the user name or the password is wrong; troupe "
                            "ctl user create creates a dashboard user");
  auto answer =
    refusal != nullptr
      ? refuse_login(api, request, who, *refusal, std::move(if_wrong))
      : admit_user(api, request, std::get<person>(result));
  // A login that was asked for its TOTP code has not ended yet.
  if (refusal == nullptr || refusal->why != login_refusal::kind::code_missing)
    server::count_dashboard_login(backend_name(backend),
                                  answer.status == 200  ? outcome::accepted
                                  : answer.status < 500 ? outcome::refused
                                                        : outcome::failed);
  return answer;
}

} // namespace troupe::admin
