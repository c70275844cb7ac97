// Managing the users of the dashboard. A tenant's administrator reaches only
// the users of that tenant.

#include "actors/devices/approval_rules.hpp"
#include "actors/node.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/login_answers.hpp"
#include "admin/operations/access/users.hpp"
#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace people_routes {

constexpr api_field role =
  text("role", "administrator, viewer or auditor; for a tenant's user, "
               "ns:NAME::administrator, ns:NAME::viewer or ns:NAME::publisher");
constexpr api_field description = text("description", "A note").in(0, 4'096);
constexpr api_field user_scopes =
  text("scopes", "The scope payloads lets a viewer see payloads")
    .one_of("payloads")
    .many();
constexpr api_field user_fields[] = {
  text("username", "Name").must(),
  role.must(),
  description,
  user_scopes,
  text("counts_as",
       "The other persons that the user counts as in the approval of jobs")
    .many(),
  text("confirmation_code", "Only for the caller's own user, if it has "
                            "counts_as and has changed its password"),
  text("backend", "Where the password is checked").one_of("local|ldap|oidc"),
  display_name_field,
  text("subject", "The claim sub of an OpenID Connect user"),
  text("mfa", "Whether the user has enrolled for TOTP, or is required to")
    .one_of("none|pending|totp")};
constexpr api_field new_fields[] = {
  text("username", "Name").must().in(1, 100),
  text("password", "A password of at least 8 bytes").must(), role, description,
  user_scopes};
constexpr api_field new_user = object(new_fields);
constexpr api_field changed_fields[] = {
  role, description, user_scopes,
  text("password", "A new password of at least 8 bytes")};
constexpr api_field changed_user = object(changed_fields);
constexpr api_field mfa_fields[] = {
  text("mechanism", "The second factor").one_of("totp").must()};
constexpr api_field mfa_settings = object(mfa_fields);
constexpr api_field confirmation_fields[] = {
  text("code", "The confirmation_code, from the user in person").must()};
constexpr api_field confirmation = object(confirmation_fields);

bool lists_payloads(const json::object& body) {
  const auto* listed = body.if_contains("scopes");
  return listed != nullptr && !listed->as_array().empty();
}

/// An administrator must not gain a second person by choosing a password, nor
/// by promoting a user whose password the administrator knows.
devices::person_list sponsors_of(api_server& api, const api_request& request) {
  return actors::is_under_approval(api.node().shared().records,
                                   request.who.tenant)
           ? request.who.persons
           : devices::person_list{};
}

api_result list_users(api_server& api, const api_request& request) {
  return to_api(
    api.run(request, ops::list_users{request.who.tenant, request.who.name}));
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
                              .password = server::text_in(body, "password"),
                              .scopes = lists_payloads(body) ? "payloads" : "",
                              .manager = request.who.tenant,
                              .sponsors = sponsors_of(api, request)}));
}

api_result change_one(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  const auto& manager = request.who.tenant;
  const auto apply = [&](person& user) -> base::result<void> {
    if (user.backend != user_backend::local
        && (body.contains("role") || body.contains("password")))
      return ops::managed_by_backend(user);
    if (body.contains("role")) {
      const auto granted = ops::grant_user_role(
        api.node(), server::text_in(body, "role"), manager);
      if (!granted)
        return granted.error();
      if (user.role != granted->role || user.tenant != granted->tenant)
        devices::add_persons(user.sponsors, sponsors_of(api, request));
      user.role = granted->role;
      user.tenant = granted->tenant;
      end_logins(user);
    }
    if (body.contains("scopes"))
      user.has_payloads_scope = lists_payloads(body);
    if (body.contains("description"))
      user.description = server::text_in(body, "description");
    if (body.contains("password")) {
      if (auto wrong = set_password(user, server::text_in(body, "password"));
          !wrong.empty())
        return ops::invalid(std::move(wrong));
      user.sponsors = sponsors_of(api, request);
    }
    return {};
  };
  const auto stored =
    ops::change_user(api.node(), request.parameter("username"), manager, apply);
  if (!stored)
    return to_api(stored.error());
  return json::value(person_object(*stored));
}

api_result change_mfa(api_server& api, const api_request& request) {
  const bool disables = request.call->method == api_method::del;
  return no_content(
    api.run(request, ops::change_user_mfa{request.parameter("username"),
                                          disables ? "disable" : "reset",
                                          request.who.tenant}));
}

api_result confirm_one(api_server& api, const api_request& request) {
  return to_api(
    api.run(request,
            ops::confirm_user{request.parameter("username"),
                              server::text_in(request.body.as_object(), "code"),
                              request.who.tenant, request.who.persons}));
}

api_result unlock_user(api_server& api, const api_request& request) {
  const auto& name = request.parameter("username");
  if (!request.who.tenant.empty())
    if (const auto user = ops::find_user(api.node(), name);
        !user || user->tenant != request.who.tenant)
      return to_api(ops::no_such_user(name));
  const auto all = ask_all(api, request, ops::unlock_login{name});
  return all.failure ? to_api(*all.failure)
                     : naming_missing(api_result::nothing(), all);
}

api_result delete_one(api_server& api, const api_request& request) {
  const auto& name = request.parameter("username");
  if (name == request.who.name)
    return api_result::failure(400, "NOT_ALLOWED",
                               "you cannot delete your own user: ask another "
                               "administrator, or use troupe ctl user delete");
  return no_content(
    api.run(request, ops::delete_user{name, request.who.tenant}));
}

constexpr api_outcome unknown_user{404, "The user does not exist"};
constexpr api_outcome listed[] = {
  {200, "All users", object(user_fields).many()}};
constexpr api_outcome one[] = {{200, "The user", object(user_fields)},
                               {400, "The password is too short, or the name "
                                     "is taken"}};
constexpr api_outcome changed[] = {{200, "The user", object(user_fields)},
                                   unknown_user};
constexpr api_outcome deleted[] = {{204, "The user was deleted"}, unknown_user};
constexpr api_outcome confirmed[] = {
  {200, "The user, who counts as nobody else", object(user_fields)},
  {403, "The caller and the user count as a common person"},
  unknown_user,
  {409, "The user has no code or another one"}};
constexpr api_outcome unlocked[] = {{204, "The user can log in again"},
                                    unknown_user};
constexpr api_outcome mfa_reset[] = {
  {204, "The user's sessions have ended, and the next login enrols the user"},
  unknown_user};
constexpr api_outcome mfa_disabled[] = {
  {204, "The user needs no code, unless dashboard.default_mfa requires one"},
  unknown_user};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/users",
   .summary = "List the dashboard users",
   .access = api_access::people,
   .answer = &list_users,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/users",
   .summary = "Create a dashboard user",
   .access = api_access::people,
   .answer = &create_user,
   .outcomes = one,
   .body = &new_user,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/users/{username}",
   .summary = "Change the given fields of a dashboard user",
   .access = api_access::people,
   .answer = &change_one,
   .outcomes = changed,
   .body = &changed_user,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/users/{username}",
   .summary = "Delete a dashboard user",
   .access = api_access::people,
   .answer = &delete_one,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/users/{username}/confirm",
   .summary = "Let a user approve jobs again after a reset of the password",
   .access = api_access::people,
   .answer = &confirm_one,
   .outcomes = confirmed,
   .body = &confirmation,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/users/{username}/unlock",
   .summary = "Allow a user's logins again after too many wrong passwords",
   .access = api_access::people,
   .answer = &unlock_user,
   .outcomes = unlocked,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/users/{username}/mfa",
   .summary = "Require TOTP of a user, and discard the user's secret",
   .access = api_access::people,
   .answer = &change_mfa,
   .outcomes = mfa_reset,
   .body = &mfa_settings,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/users/{username}/mfa",
   .summary = "Turn TOTP off for a user",
   .access = api_access::people,
   .answer = &change_mfa,
   .outcomes = mfa_disabled,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
};

} // namespace people_routes
} // namespace

std::span<const api_call> people_calls() { return people_routes::calls; }

} // namespace troupe::admin
