// People who use the dashboard: log-in, and who may.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/users.hpp"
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
  text("role", "What they may do").one_of("administrator|viewer");
constexpr api_field description = text("description", "A note").in(0, 4'096);

constexpr api_field login_fields[] = {
  text("username", "Name").must(),
  text("password", "Password").must(),
  text("mfa_token", "Passed over").outdated(),
};
constexpr api_field login = object(login_fields);
constexpr api_field token_fields[] = {
  text("token", "For the header Authorization: Bearer").must(),
  role.must(),
  text("version", "Of the program"),
  any("license", "For programs that look at it"),
  integer("expires_in", "Seconds"),
};
constexpr api_field logout_fields[] = {text("username", "Name")};
constexpr api_field logout = object(logout_fields);
constexpr api_field user_fields[] = {text("username", "Name").must(),
                                     role.must(), description};
constexpr api_field new_fields[] = {text("username", "Name").must().in(1, 100),
                                    text("password", "At least 8 bytes").must(),
                                    role, description};
constexpr api_field new_user = object(new_fields);
constexpr api_field changed_fields[] = {
  role, description, text("password", "Another one; at least 8 bytes")};
constexpr api_field changed_user = object(changed_fields);
constexpr api_field password_fields[] = {
  text("old_pwd", "The one of now").must(),
  text("new_pwd", "At least 8 bytes").must()};
constexpr api_field new_password = object(password_fields);

login_limits& limits() {
  static login_limits all;
  return all;
}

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

/// @returns the refusal of a log-in that has to wait.
std::optional<api_result> has_to_wait(const std::string& name,
                                      const std::string& address) {
  const auto now = login_limits::clock::now();
  auto wait = limits().waits("user " + name, now);
  if (!wait)
    wait = limits().waits("address " + address, now);
  if (!wait)
    return std::nullopt;
  auto no = api_result::failure(429, "TOO_MANY_REQUESTS",
                                "too many wrong passwords: try again in "
                                  + std::to_string((wait->count() + 59) / 60)
                                  + " minutes");
  no.headers.emplace_back("Retry-After", std::to_string(wait->count()));
  return no;
}

void note(bool right, const std::string& name, const std::string& address) {
  const auto now = login_limits::clock::now();
  for (const auto& who : {"user " + name, "address " + address})
    if (right)
      limits().succeeded(who);
    else
      limits().failed(who, now);
}

api_result log_in(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  const auto name = server::text_in(body, "username");
  if (auto no = has_to_wait(name, request.from))
    return std::move(*no);
  const auto who = ops::find_user(api.node(), name);
  const bool right = is_right(who, server::text_in(body, "password"));
  note(right, name, request.from);
  if (!right) {
    api.on_control([&](server::broker& of) {
      of.log().warning("login",
                       "a wrong password for the dashboard, for "
                         + server::printable(server::shortened(name, 64))
                         + " from " + request.from);
    });
    return api_result::failure(
      401, "BAD_USERNAME_OR_PWD",
      "there is no such user, or the password is another one; troupe ctl user "
      "create makes one");
  }
  const auto token = api.tokens().make(*who, base::wall_ms());
  if (token.empty())
    return api_result::failure(503, "SERVICE_UNAVAILABLE",
                               "no majority of the cluster's nodes answers");
  return json::value{
    {"token", token},
    {"role", to_string(who->role)},
    {"version", TROUPE_VERSION},
    {"license", json::object{{"edition", "opensource"}}},
    {"expires_in", std::chrono::seconds{login_tokens::lifetime}.count()}};
}

api_result log_out(api_server& api, const api_request& request) {
  if (!request.token.empty())
    api.tokens().end(request.token, base::wall_ms());
  return api_result::nothing();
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
    request, ops::create_user{.name = name,
                              .role = server::text_in(body, "role"),
                              .note = server::text_in(body, "description"),
                              .password = server::text_in(body, "password")}));
}

api_result change_one(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  return to_api(
    ops::change_user(api.node(), request.parameter("username"), [&](person& x) {
      if (body.contains("role")) {
        x.role = *api_role_from(server::text_in(body, "role"));
        x.version += '+'; // who is logged in has the old one
      }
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
  if (request.who.role != api_role::administrator && name != request.who.name)
    return api_result::failure(403, "UNAUTHORIZED_ROLE",
                               "a viewer changes no password but their own");
  if (auto no = has_to_wait(name, request.from))
    return std::move(*no);
  const auto who = ops::find_user(api.node(), name);
  const bool right = is_right(who, server::text_in(body, "old_pwd"));
  note(right, name, request.from);
  if (!right)
    return api_result::failure(400, "ERROR_PWD_NOT_MATCH",
                               "the old password is another one");
  auto said = ops::change_user(api.node(), name, [&](person& x) {
    return set_password(x, server::text_in(body, "new_pwd"));
  });
  return no_content(said);
}

api_result delete_one(api_server& api, const api_request& request) {
  const auto& name = request.parameter("username");
  if (name == request.who.name)
    return api_result::failure(400, "NOT_ALLOWED",
                               "nobody can delete the user that they are: ask "
                               "another one, or use troupe ctl user delete");
  auto said = api.run(request, ops::delete_user{name});
  return no_content(said);
}

constexpr api_outcome logged_in[] = {
  {200, "A token, which is over after eight hours", object(token_fields)},
  {401, "Name or password are wrong"},
  {429, "There were too many wrong ones"}};
constexpr api_outcome logged_out[] = {{204, "The token is over"}};
constexpr api_outcome listed[] = {
  {200, "All users", object(user_fields).many()}};
constexpr api_outcome one[] = {{200, "The user", object(user_fields)},
                               {400, "The password is too short, or the name "
                                     "is taken"}};
constexpr api_outcome changed[] = {{200, "The user", object(user_fields)},
                                   {404, "There is none"}};
constexpr api_outcome password_changed[] = {
  {204, "Who was logged in is so no longer"},
  {400, "The old password is another one"}};
constexpr api_outcome deleted[] = {{204, "They may not log in any more"},
                                   {404, "There is none"}};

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
   .summary = "End a token",
   .access = api_access::read,
   .answer = &log_out,
   .outcomes = logged_out,
   .body = &logout},
  {.method = api_method::get,
   .path = "/users",
   .summary = "List who may log in",
   .access = api_access::people,
   .answer = &list_users,
   .outcomes = listed},
  {.method = api_method::post,
   .path = "/users",
   .summary = "Let somebody log in",
   .access = api_access::people,
   .answer = &create_user,
   .outcomes = one,
   .body = &new_user},
  {.method = api_method::put,
   .path = "/users/{username}",
   .summary = "Change a user; what is left out stays",
   .access = api_access::people,
   .answer = &change_one,
   .outcomes = changed,
   .body = &changed_user},
  {.method = api_method::del,
   .path = "/users/{username}",
   .summary = "Let somebody log in no more",
   .access = api_access::people,
   .answer = &delete_one,
   .outcomes = deleted},
  {.method = api_method::post,
   .path = "/users/{username}/change_pwd",
   .summary = "Change a password; a viewer only their own",
   .access = api_access::people,
   .answer = &change_password,
   .outcomes = password_changed,
   .body = &new_password},
};

} // namespace people_routes
} // namespace

std::span<const api_call> people_calls() { return people_routes::calls; }

} // namespace troupe::admin
