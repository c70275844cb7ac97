// Logins of dashboard users, and changes of their own passwords.

#include "admin/api/api_callers.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/login_answers.hpp"
#include "admin/operations/access/api_keys.hpp"
#include "admin/operations/access/login_attempt.hpp"
#include "admin/operations/access/users.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace login_routes {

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
  return answer_login(api, request,
                      asks_directory ? user_backend::ldap : user_backend::local,
                      {api_caller::kind::person, attempt.name()}, result);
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
  if (policy_in_force(api).provider)
    backends.emplace_back("oidc");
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
                      {"namespace", text_or_null(who.tenant)},
                      {"payloads", who.sees_payloads}};
  if (!who.display_name.empty())
    caller["display_name"] = who.display_name;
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
  if (target && target->backend != user_backend::local)
    return to_api(ops::managed_by_backend(*target));
  const auto& body = request.body.as_object();
  const auto old_password = server::text_in(body, "old_pwd");
  const auto next_password = server::text_in(body, "new_pwd");
  const auto policy = policy_in_force(api);
  const auto checked =
    login_attempt{api.node(), policy, name, request.from}.confirm_password(
      old_password);
  if (const auto* refusal = std::get_if<login_refusal>(&checked))
    return refuse_login(api, request, {api_caller::kind::person, name},
                        *refusal,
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

constexpr api_field caller_fields[] = {
  text("kind", "How the caller was authenticated")
    .one_of("key|user|anonymous")
    .must(),
  text("name", "The name of the key or the user").must(),
  display_name_field,
  caller_role_field,
  caller_tenant_field,
  caller_payloads_field,
  text("scopes", "The scopes of a key that lists any").many(),
};
constexpr api_field login_fields[] = {
  text("username", "Name").must(),
  text("password", "Password").must(),
  text("mfa_token", "The six digits of the authenticator app, as a string"),
  text("backend", "Ignored").outdated(),
};
constexpr api_field credentials = object(login_fields);
constexpr api_field logout_fields[] = {text("username", "Name")};
constexpr api_field logout = object(logout_fields);
constexpr api_field password_fields[] = {
  text("old_pwd", "The current password").must(),
  text("new_pwd", "A password of at least 8 bytes").must()};
constexpr api_field new_password = object(password_fields);

constexpr api_outcome not_authenticated{
  401, "The name or the password is wrong. With the code BAD_MFA_TOKEN, "
       "mfa_token is missing or wrong; a user who has yet to enrol also gets "
       "the fields secret and uri"};
constexpr api_outcome logins_locked{
  429, "Logins are locked after too many wrong passwords or codes"};
constexpr api_outcome logged_in[] = {got_login_token, not_authenticated,
                                     logins_locked};
constexpr api_outcome logged_in_through_ldap[] = {
  got_login_token,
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
