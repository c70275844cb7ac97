// People who use the dashboard: log-in, and who may.

#include "admin/api/all_nodes.hpp"
#include "admin/api/api_audit.hpp"
#include "admin/api/api_callers.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/audit_log.hpp"
#include "admin/operations/login_limits.hpp"
#include "admin/operations/users.hpp"
#include "base/version.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <mutex>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace people_routes {

constexpr api_field role =
  text("role", "The role of the user").one_of("administrator|viewer");
constexpr api_field description = text("description", "A note").in(0, 4'096);
constexpr api_field user_scopes =
  text("scopes", "The scope payloads lets a viewer see payloads")
    .one_of("payloads")
    .many();
constexpr api_field sees_payloads =
  boolean("payloads", "Whether the caller may see payloads").must();
constexpr api_field caller_fields[] = {
  text("kind", "How the caller was authenticated")
    .one_of("key|user|anonymous")
    .must(),
  text("name", "The name of the key or the user").must(),
  text("role", "The caller's role").must(),
  sees_payloads,
};

constexpr api_field login_fields[] = {
  text("username", "Name").must(),
  text("password", "Password").must(),
  text("mfa_token", "Ignored").outdated(),
};
constexpr api_field login = object(login_fields);
constexpr api_field token_fields[] = {
  text("token", "For the header Authorization: Bearer").must(),
  role.must(),
  sees_payloads,
  text("version", "The version of Troupe"),
  any("license", "Present for compatibility with EMQX"),
  integer("expires_in", "Seconds"),
};
constexpr api_field logout_fields[] = {text("username", "Name")};
constexpr api_field logout = object(logout_fields);
constexpr api_field user_fields[] = {text("username", "Name").must(),
                                     role.must(), description, user_scopes};
constexpr api_field new_fields[] = {
  text("username", "Name").must().in(1, 100),
  text("password", "A password of at least 8 bytes").must(), role, description,
  user_scopes};
constexpr api_field new_user = object(new_fields);
constexpr api_field changed_fields[] = {
  role, description, user_scopes,
  text("password", "A new password of at least 8 bytes")};
constexpr api_field changed_user = object(changed_fields);
constexpr api_field password_fields[] = {
  text("old_pwd", "The current password").must(),
  text("new_pwd", "A password of at least 8 bytes").must()};
constexpr api_field new_password = object(password_fields);

/// Compares a password: one at a time, as it is meant to take long.
bool is_right(const std::optional<person>& who, std::string_view password) {
  static std::mutex one;
  static const person nobody = [] {
    person x;
    set_password(x, "nobody has this password");
    return x;
  }();
  const std::lock_guard lock(one);
  // Whether there is such a user is not to be told by the time it takes.
  return has_password(who ? *who : nobody, password) && who.has_value();
}

void audit_login(api_server& api, const api_request& request, api_caller who,
                 audit_kind kind, unsigned status) {
  auto event = audit_event_of(kind, request, request.path);
  who.name = server::shortened(who.name, person::name_max);
  event.who = caller_name(who);
  event.status = status;
  api.audit().note(std::move(event));
}

api_result locked(const login_limits::lock& lock) {
  const auto seconds = lock.remaining.count();
  auto refusal = api_result::failure(
    429, "TOO_MANY_REQUESTS",
    std::string{"too many wrong passwords "}
      + (lock.of_address ? "from this address" : "for this user name")
      + ": try again in " + std::to_string((seconds + 59) / 60)
      + " minutes, or have an administrator run troupe ctl user unlock");
  refusal.headers.emplace_back("Retry-After", std::to_string(seconds));
  return refusal;
}

/// Checks a password within the limits, and audits a failure.
/// @param if_wrong  the answer to a wrong password
/// @returns the user, or the refusal.
std::variant<person, api_result> authenticate(api_server& api,
                                              const api_request& request,
                                              const std::string& name,
                                              std::string_view password,
                                              api_result if_wrong) {
  auto& limits = login_limits::of_process();
  const auto now = login_limits::clock::now();
  auto refusal = std::move(if_wrong);
  if (const auto lock = limits.find_lock(name, request.from, now)) {
    refusal = locked(*lock);
  } else if (auto user = ops::find_user(api.node(), name);
             is_right(user, password)) {
    limits.unlock_name(name);
    return std::move(*user);
  } else {
    limits.failed(name, request.from, now);
    api.on_control([&](server::broker& of) {
      of.log().warning("login",
                       "a dashboard login failed with a wrong password for "
                         + server::printable(server::shortened(name, 64))
                         + " from " + request.from);
    });
  }
  audit_login(api, request, {api_caller::kind::person, name},
              audit_kind::login_failed, refusal.status);
  return refusal;
}

std::optional<api_result> log_user_in(api_server& api, api_request& request) {
  const auto& body = request.body.as_object();
  auto checked = authenticate(
    api, request, server::text_in(body, "username"),
    server::text_in(body, "password"),
    api_result::failure(401, "BAD_USERNAME_OR_PWD",
                        "the user name or the password is wrong; troupe ctl "
                        "user create creates a dashboard user"));
  if (auto* refusal = std::get_if<api_result>(&checked))
    return std::move(*refusal);
  const auto& user = std::get<person>(checked);
  const auto token = api.tokens().make(user, base::wall_ms());
  if (token.empty())
    return api_result::failure(503, "SERVICE_UNAVAILABLE",
                               "the cluster has no quorum; try again when a "
                               "majority of the nodes is available");
  audit_login(api, request, {api_caller::kind::person, user.name},
              audit_kind::login, 200);
  return api_result{json::value{
    {"token", token},
    {"role", to_string(user.role)},
    {"payloads", user.sees_payloads()},
    {"version", TROUPE_VERSION},
    {"license", json::object{{"edition", "opensource"}}},
    {"expires_in", std::chrono::seconds{login_tokens::lifetime}.count()}}};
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
  if (!request.token.empty()) {
    api.tokens().end(request.token, base::wall_ms());
    audit_login(api, request, request.who, audit_kind::login, 204);
  }
  return api_result::nothing();
}

api_result show_caller(api_server&, const api_request& request) {
  const auto& who = request.who;
  return json::value{{"kind", who.as == api_caller::kind::key ? "key"
                              : who.as == api_caller::kind::person
                                ? "user"
                                : "anonymous"},
                     {"name", who.name},
                     {"role", to_string(who.role)},
                     {"payloads", who.sees_payloads}};
}

bool lists_payloads(const json::object& body) {
  const auto* listed = body.if_contains("scopes");
  return listed != nullptr && !listed->as_array().empty();
}

api_result list_users(api_server& api, const api_request& request) {
  return to_api(api.run(request, ops::list_users{}));
}

api_result create_user(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  const auto name = server::text_in(body, "username");
  if (ops::find_user(api.node(), name))
    return api_result::failure(400, "ALREADY_EXISTS",
                               "there is a user " + server::printable(name));
  return to_api(api.run(
    request,
    ops::create_user{.name = name,
                     .role = server::text_in(body, "role"),
                     .note = server::text_in(body, "description"),
                     .password = server::text_in(body, "password"),
                     .scopes = lists_payloads(body) ? "payloads" : ""}));
}

api_result change_one(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  return to_api(
    ops::change_user(api.node(), request.parameter("username"), [&](person& x) {
      if (body.contains("role")) {
        x.role = *api_role_from(server::text_in(body, "role"));
        x.version += '+'; // who is logged in has the old one
      }
      if (body.contains("scopes"))
        x.has_payloads_scope = lists_payloads(body);
      if (body.contains("description"))
        x.description = server::text_in(body, "description");
      return body.contains("password")
               ? set_password(x, server::text_in(body, "password"))
               : std::string{};
    }));
}

api_result change_password(api_server& api, const api_request& request) {
  const auto& name = request.parameter("username");
  const auto& body = request.body.as_object();
  auto checked =
    authenticate(api, request, name, server::text_in(body, "old_pwd"),
                 api_result::failure(400, "ERROR_PWD_NOT_MATCH",
                                     "the old password is wrong"));
  if (auto* refusal = std::get_if<api_result>(&checked))
    return std::move(*refusal);
  auto result = no_content(ops::change_user(api.node(), name, [&](person& x) {
    return set_password(x, server::text_in(body, "new_pwd"));
  }));
  if (request.who.role != api_role::administrator) // else it is a change
    audit_login(api, request, request.who, audit_kind::login, result.status);
  return result;
}

api_result unlock_user(api_server& api, const api_request& request) {
  const auto all =
    ask_all(api, request, ops::unlock_login{request.parameter("username")});
  return all.failure ? to_api(*all.failure)
                     : naming_missing(api_result::nothing(), all);
}

api_result delete_one(api_server& api, const api_request& request) {
  const auto& name = request.parameter("username");
  if (name == request.who.name)
    return api_result::failure(400, "NOT_ALLOWED",
                               "you cannot delete your own user: ask another "
                               "administrator, or use troupe ctl user delete");
  auto said = api.run(request, ops::delete_user{name});
  return no_content(said);
}

constexpr api_outcome logged_in[] = {
  {200, "A token, which expires after eight hours", object(token_fields)},
  {401, "The user name or the password is wrong"},
  {429, "Logins are locked after too many wrong passwords"}};
constexpr api_outcome logged_out[] = {{204, "The token is no longer valid"}};
constexpr api_outcome listed[] = {
  {200, "All users", object(user_fields).many()}};
constexpr api_outcome one[] = {{200, "The user", object(user_fields)},
                               {400, "The password is too short, or the name "
                                     "is taken"}};
constexpr api_outcome changed[] = {{200, "The user", object(user_fields)},
                                   {404, "The user does not exist"}};
constexpr api_outcome password_changed[] = {
  {204, "The password was changed, and the user's sessions have ended"},
  {400, "The old password is wrong"}};
constexpr api_outcome deleted[] = {{204, "The user was deleted"},
                                   {404, "The user does not exist"}};
constexpr api_outcome unlocked[] = {{204, "The user can log in again"},
                                    {404, "There is no such user"}};
constexpr api_outcome identified[] = {
  {200, "The caller", object(caller_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/login",
   .summary = "Log in with name and password",
   .access = api_access::anybody,
   .answer = &log_in,
   .outcomes = logged_in,
   .body = &login},
  {.method = api_method::post,
   .path = "/logout",
   .summary = "Log out and invalidate the token",
   .access = api_access::read,
   .answer = &log_out,
   .outcomes = logged_out,
   .body = &logout},
  {.method = api_method::get,
   .path = "/users",
   .summary = "List the dashboard users",
   .access = api_access::people,
   .answer = &list_users,
   .outcomes = listed},
  {.method = api_method::post,
   .path = "/users",
   .summary = "Create a dashboard user",
   .access = api_access::people,
   .answer = &create_user,
   .outcomes = one,
   .body = &new_user},
  {.method = api_method::put,
   .path = "/users/{username}",
   .summary = "Change the given fields of a dashboard user",
   .access = api_access::people,
   .answer = &change_one,
   .outcomes = changed,
   .body = &changed_user},
  {.method = api_method::del,
   .path = "/users/{username}",
   .summary = "Delete a dashboard user",
   .access = api_access::people,
   .answer = &delete_one,
   .outcomes = deleted},
  {.method = api_method::post,
   .path = "/users/{username}/change_pwd",
   .summary = "Change a password; a viewer may change only their own",
   .access = api_access::people,
   .answer = &change_password,
   .outcomes = password_changed,
   .body = &new_password},
  {.method = api_method::post,
   .path = "/users/{username}/unlock",
   .summary = "Allow a user's logins again after too many wrong passwords",
   .access = api_access::people,
   .answer = &unlock_user,
   .outcomes = unlocked},
  {.method = api_method::get,
   .path = "/whoami",
   .summary = "Show the name and the role of the caller",
   .access = api_access::authenticated,
   .answer = &show_caller,
   .outcomes = identified},
};

} // namespace people_routes
} // namespace

std::span<const api_call> people_calls() { return people_routes::calls; }

} // namespace troupe::admin
