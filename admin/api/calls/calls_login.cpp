// Logins of dashboard users, and changes of their own passwords.

#include "admin/api/api_audit.hpp"
#include "admin/api/api_callers.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/access/api_keys.hpp"
#include "admin/operations/access/login_attempt.hpp"
#include "admin/operations/access/totp.hpp"
#include "admin/operations/access/users.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "base/version.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace login_routes {

using reason = login_refusal::kind;

login_policy policy_in_force(api_server& api) {
  return api.runner().services().logins.get();
}

json::value tenant_value(const std::string& tenant) {
  return tenant.empty() ? json::value(nullptr) : json::value(tenant);
}

void audit_login(api_server& api, const api_request& request, api_caller who,
                 audit_kind kind, unsigned status, std::string detail = {}) {
  auto event = audit_event_of(kind, request, request.path);
  who.name = server::shortened(who.name, person::directory_prefix.size()
                                           + person::name_max);
  event.who = caller_name(who);
  event.tenant = who.tenant;
  event.status = status;
  event.detail = std::move(detail);
  api.audit().note(std::move(event));
}

api_result locked(const login_limits::lock& lock) {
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

/// Audits and logs a refusal, and returns its answer.
/// @param if_wrong  the answer to a wrong password
api_result refuse(api_server& api, const api_request& request,
                  const std::string& name, const login_refusal& refusal,
                  api_result if_wrong) {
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
    answer = locked(refusal.lock);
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
  case reason::other:
    detail = refusal.error.message;
    answer = to_api(refusal.error);
    break;
  }
  audit_login(api, request, {api_caller::kind::person, name}, kind,
              answer.status, std::move(detail));
  return answer;
}

api_result admit(api_server& api, const api_request& request,
                 const login_policy& policy, const person& user) {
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
    {"backend", backend_name(user)},
    {"role", role},
    {"namespace", tenant_value(user.tenant)},
    {"payloads", user.sees_payloads()},
    {"version", TROUPE_VERSION},
    {"license", json::object{{"edition", "opensource"}}},
    {"expires_in", policy.token_lifetime / std::chrono::seconds{1}}};
  const auto remaining = policy.password_expires_in(user, now_ms);
  if (remaining)
    answer["password_expire_in_seconds"] = remaining->count();
  audit_login(
    api, request,
    {.as = api_caller::kind::person, .name = user.name, .tenant = user.tenant},
    audit_kind::login, 200,
    "as " + role + (user.totp.is_enrolled() ? ", with a TOTP code" : "")
      + (remaining && remaining->count() <= 0 ? ", password expired" : ""));
  return json::value(std::move(answer));
}

api_result attempt_login(api_server& api, const api_request& request,
                         bool asks_directory) {
  const auto policy = policy_in_force(api);
  if (asks_directory && !policy.directory)
    return api_result::failure(404, "BACKEND_NOT_FOUND",
                               "LDAP logins are off on this node; the setting "
                               "dashboard.sso.ldap.enable turns them on");
  const auto& body = request.body.as_object();
  const auto password = server::text_in(body, "password");
  const auto code = server::text_in(body, "mfa_token");
  login_attempt attempt{api.node(), policy, server::text_in(body, "username"),
                        request.from};
  const auto result = asks_directory ? attempt.with_directory(password, code)
                                     : attempt.with_password(password, code);
  if (const auto* user = std::get_if<person>(&result))
    return admit(api, request, policy, *user);
  return refuse(
    api, request, attempt.name(), std::get<login_refusal>(result),
    api_result::failure(401, "BAD_USERNAME_OR_PWD",
                        asks_directory
                          ? "the user name or the password is wrong"
                          : "the user name or the password is wrong; troupe "
                            "ctl user create creates a dashboard user"));
}

std::optional<api_result> log_user_in(api_server& api, api_request& request) {
  return attempt_login(api, request, false);
}

api_result log_in_through_ldap(api_server& api, const api_request& request) {
  return attempt_login(api, request, true);
}

/// The dashboard's form also takes an API key, which it first tries here. A
/// correct key is not a wrong password.
void log_in(api_server& api, api_request&& request, const http_reply& to) {
  const auto& body = request.body.as_object();
  const auto name = server::text_in(body, "username");
  const auto* key = api.callers().keys().find(
    name, server::text_in(body, "password"), base::wall_ms());
  if (key == nullptr || ops::find_user(api.node(), name))
    return api.after(log_user_in, std::move(request), to, [](api_request&&) {});
  audit_login(api, request, {api_caller::kind::key, key->name},
              audit_kind::login, 401);
  to(to_http(api_result::failure(
    401, "API_KEY_NOT_ALLOW",
    "this is an API key, which needs no login: send it with HTTP Basic")));
}

api_result log_out(api_server& api, const api_request& request) {
  if (request.token.empty())
    return api_result::nothing();
  auto answer = api.tokens().end(request.token, base::wall_ms())
                  ? api_result::nothing()
                  : to_api(ops::no_majority());
  audit_login(api, request, request.who, audit_kind::login, answer.status);
  return answer;
}

api_result list_running(api_server& api, const api_request&) {
  json::array backends;
  if (policy_in_force(api).directory)
    backends.emplace_back("ldap");
  return json::value(std::move(backends));
}

key_scopes scopes_of_key(api_server& api, const std::string& name) {
  if (auto stored = api_key_table(api.node().shared().records).find(name))
    return std::move(stored->scopes);
  return api.on_control([&](server::broker&) -> key_scopes {
    const auto& of_file = api.runner().services().file_keys;
    const auto key = std::ranges::find(of_file, name, &api_key::name);
    return key == of_file.end() ? std::nullopt : key->scopes;
  });
}

api_result show_caller(api_server& api, const api_request& request) {
  const auto& who = request.who;
  const bool is_key = who.as == api_caller::kind::key;
  json::object caller{{"kind", is_key ? "key"
                               : who.as == api_caller::kind::person
                                 ? "user"
                                 : "anonymous"},
                      {"name", who.name},
                      {"role", role_text(who.role, who.tenant)},
                      {"namespace", tenant_value(who.tenant)},
                      {"payloads", who.sees_payloads}};
  if (const auto scopes = is_key ? scopes_of_key(api, who.name) : std::nullopt)
    caller["scopes"] = json::array(scopes->begin(), scopes->end());
  return json::value(std::move(caller));
}

api_result change_password(api_server& api, const api_request& request) {
  const auto& name = request.parameter("username");
  const auto& caller = request.who;
  if (caller.password_expired && name != caller.name)
    return password_expired_refusal();
  const auto target = ops::find_user(api.node(), name);
  if (!caller.tenant.empty() && (!target || target->tenant != caller.tenant))
    return to_api(ops::no_such_user(name));
  if (target && target->from_directory)
    return to_api(ops::managed_by_directory());
  const auto& body = request.body.as_object();
  const auto old_password = server::text_in(body, "old_pwd");
  const auto next_password = server::text_in(body, "new_pwd");
  const auto policy = policy_in_force(api);
  const auto checked =
    login_attempt{api.node(), policy, name, request.from}.confirm_password(
      old_password);
  if (const auto* refusal = std::get_if<login_refusal>(&checked))
    return refuse(api, request, name, *refusal,
                  api_result::failure(400, "ERROR_PWD_NOT_MATCH",
                                      "the old password is wrong"));
  const auto stored = ops::change_user(
    api.node(), name, caller.tenant, [&](person& user) -> base::result<void> {
      if (user.version != std::get<person>(checked).version)
        return ops::conflict("the user was changed meanwhile; try again");
      if (policy.password_lifetime.count() > 0 && next_password == old_password)
        return ops::invalid("the new password has to differ from the old one");
      if (auto wrong = set_password(user, next_password); !wrong.empty())
        return ops::invalid(std::move(wrong));
      if (name == caller.name && caller.as == api_caller::kind::person)
        offer_confirmation(user);
      return {};
    });
  auto answer = stored ? api_result::nothing() : to_api(stored.error());
  if (caller.role != api_role::administrator) // else it is audited as a change
    audit_login(api, request, caller, audit_kind::login, answer.status);
  return answer;
}

constexpr api_field role =
  text("role", "The caller's role; ns:NAME::ROLE for a tenant's").must();
constexpr api_field tenant =
  text("namespace", "The tenant to which the role is limited").or_null();
constexpr api_field sees_payloads =
  boolean("payloads", "Whether the caller may see payloads").must();
constexpr api_field caller_fields[] = {
  text("kind", "How the caller was authenticated")
    .one_of("key|user|anonymous")
    .must(),
  text("name", "The name of the key or the user").must(),
  role,
  tenant,
  sees_payloads,
  text("scopes", "The scopes of a key that lists any").many(),
};
constexpr api_field login_fields[] = {
  text("username", "Name").must(),
  text("password", "Password").must(),
  text("mfa_token", "The six digits of the authenticator app, as a string"),
  text("backend", "Ignored").outdated(),
};
constexpr api_field credentials = object(login_fields);
constexpr api_field token_fields[] = {
  text("token", "For the header Authorization: Bearer").must(),
  text("username", "The user's name; that of an LDAP user begins with ldap:"),
  text("backend", "Where the password was checked").one_of("local|ldap"),
  role,
  tenant,
  sees_payloads,
  text("version", "The version of Troupe"),
  any("license", "Present for compatibility with EMQX"),
  integer("expires_in", "Seconds"),
  integer("password_expire_in_seconds",
          "Present if the password expires. At 0 or less, the token only "
          "allows changing the password"),
};
constexpr api_field logout_fields[] = {text("username", "Name")};
constexpr api_field logout = object(logout_fields);
constexpr api_field password_fields[] = {
  text("old_pwd", "The current password").must(),
  text("new_pwd", "A password of at least 8 bytes").must()};
constexpr api_field new_password = object(password_fields);

constexpr api_outcome got_token{
  200, "A token, which expires after dashboard.token_expired_time",
  object(token_fields)};
constexpr api_outcome not_authenticated{
  401, "The name or the password is wrong. With the code BAD_MFA_TOKEN, "
       "mfa_token is missing or wrong; a user who has yet to enrol also gets "
       "the fields secret and uri"};
constexpr api_outcome logins_locked{
  429, "Logins are locked after too many wrong passwords or codes"};
constexpr api_outcome logged_in[] = {got_token, not_authenticated,
                                     logins_locked};
constexpr api_outcome logged_in_through_ldap[] = {
  got_token,
  not_authenticated,
  {403, "None of the user's groups has a role"},
  {404, "LDAP logins are off"},
  logins_locked,
  {503, "The directory has failed"}};
constexpr api_outcome running[] = {
  {200, "The back ends besides local users", text({}, {}).many()}};
constexpr api_outcome logged_out[] = {{204, "The token is no longer valid"}};
constexpr api_outcome password_changed[] = {
  {204, "The password was changed, and the user's sessions have ended"},
  {400, "The old password is wrong"}};
constexpr api_outcome identified[] = {
  {200, "The caller", object(caller_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/login",
   .summary = "Log in with name and password",
   .access = api_access::anybody,
   .answer = &log_in,
   .outcomes = logged_in,
   .body = &credentials,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/sso/login/ldap",
   .summary = "Log in with the name and the password of the LDAP directory",
   .access = api_access::anybody,
   .answer = &log_in_through_ldap,
   .outcomes = logged_in_through_ldap,
   .body = &credentials,
   .pool = api_pool::directory_logins,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/sso/running",
   .summary = "List the back ends through which users can log in",
   .access = api_access::anybody,
   .answer = &list_running,
   .outcomes = running,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/logout",
   .summary = "Log out and invalidate the token",
   .access = api_access::authenticated,
   .answer = &log_out,
   .outcomes = logged_out,
   .body = &logout,
   .tenants = api_tenancy::no_data,
   .scope = route_scope::none,
   .redaction = api_redaction::none,
   .strictness = api_strictness::lenient,
   .allows_expired_password = true,
   .needs_token = true},
  {.method = api_method::post,
   .path = "/users/{username}/change_pwd",
   .summary = "Change a password; a viewer may change only their own",
   .access = api_access::people,
   .answer = &change_password,
   .outcomes = password_changed,
   .body = &new_password,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient,
   .target = api_target::own_user,
   .allows_expired_password = true},
  {.method = api_method::get,
   .path = "/whoami",
   .summary = "Show the name and the role of the caller",
   .access = api_access::authenticated,
   .answer = &show_caller,
   .outcomes = identified,
   .tenants = api_tenancy::no_data,
   .scope = route_scope::none,
   .redaction = api_redaction::none,
   .strictness = api_strictness::lenient,
   .allows_expired_password = true},
};

} // namespace login_routes
} // namespace

std::span<const api_call> login_calls() { return login_routes::calls; }

} // namespace troupe::admin
