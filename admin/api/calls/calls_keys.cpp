// Keys that programs use this API with.

#include "admin/api/api_input.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/access/keys.hpp"
#include "devices/job_approval.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace keys_routes {

constexpr api_field role =
  text("role", "administrator, viewer, auditor, publisher or consumer; for a "
               "tenant's key, ns:NAME::administrator, ns:NAME::viewer or "
               "ns:NAME::publisher");
constexpr api_field expired_at =
  any("expired_at",
      "When the key expires: RFC 3339, seconds since 1970 or infinity");
constexpr api_field desc =
  text("desc", "A description of the key").in(0, 4'096);
constexpr api_field enable = boolean("enable", "Whether the key is enabled");
constexpr api_field scopes = any(
  "scopes", "Names from GET /api_key_scopes. If it is missing or \"unset\", "
            "the key has all subjects and no explicit scope");
constexpr api_field bound_topics =
  text("topics", "The topic filters to which a publisher or consumer key is "
                 "restricted; empty means all topics")
    .many();
constexpr api_field bound_groups =
  text("groups", "The shared groups to which a publisher or consumer key is "
                 "restricted; empty means all groups")
    .many();

constexpr api_field key_fields[] = {
  text("name", "The name of the key").must(),
  text("api_key", "The user name of HTTP Basic").must(),
  role.must(),
  scopes,
  bound_topics,
  bound_groups,
  desc,
  enable.must(),
  boolean("expired", "Whether the key has expired"),
  text("expired_at", "When the key expires, or infinity"),
  text("created_at",
       "When the key was created; empty if it is defined in a file"),
  text("file", "The file that defines the key, if any"),
};
constexpr api_field new_key_fields[] = {
  text("name", "A unique name for the key").must().in(1, 256),
  role,
  scopes,
  bound_topics,
  bound_groups,
  desc,
  enable,
  expired_at,
  boolean("expired", "Ignored").outdated(),
};
constexpr api_field changed_fields[] = {
  role, scopes, bound_topics, bound_groups,
  desc, enable, expired_at,   boolean("expired", "Ignored").outdated(),
};
constexpr api_field made_fields[] = {
  text("name", "The name of the key").must(),
  text("api_key", "The user name of HTTP Basic").must(),
  text("api_secret",
       "The password of HTTP Basic, which is shown only this once")
    .must(),
  role.must(),
  scopes,
  bound_topics,
  bound_groups,
  desc,
  enable.must(),
  boolean("expired", "Whether the key has expired"),
  text("expired_at", "When the key expires, or infinity"),
  text("created_at", "When the key was created"),
};
constexpr api_field new_key = object(new_key_fields);
constexpr api_field changed_key = object(changed_fields);

/// @param manager  the caller's tenant, or empty for the keys of all tenants
json::array all_keys(api_server& api, const std::string& manager) {
  return api.on_control([&](server::broker&) {
    return ops::key_rows(api.node(), api.runner().services(), manager);
  });
}

std::optional<json::object> find_key(api_server& api, const std::string& name,
                                     const std::string& manager) {
  for (auto& x : all_keys(api, manager))
    if (server::text_in(x.as_object(), "name") == name)
      return std::move(x.as_object());
  return std::nullopt;
}

api_result no_such_key(const std::string& name) {
  return api_result::failure(404, "NOT_FOUND",
                             "there is no key " + server::printable(name));
}

/// A key of a file cannot be changed here.
std::optional<api_result> refuse_change(api_server& api,
                                        const std::string& name,
                                        const std::string& manager) {
  const auto its = find_key(api, name, manager);
  if (!its)
    return no_such_key(name);
  const auto file = server::text_in(*its, "file");
  if (file.empty())
    return std::nullopt;
  return api_result::failure(
    409, "CONFLICT",
    "the key " + server::printable(name) + " is defined in the file "
      + server::printable(file) + ": change it there, and reload");
}

api_result list_keys(api_server& api, const api_request& request) {
  return json::value(all_keys(api, request.who.tenant));
}

/// @returns what is wrong with `expired_at`, or nothing.
std::string read_end(const json::object& from, std::string& into) {
  const auto* x = from.if_contains("expired_at");
  if (x == nullptr)
    return {};
  into = server::text_in(from, "expired_at");
  return (x->is_string() || x->is_int64()) && read_expiry(into)
           ? std::string{}
           : "expired_at has to be a time such as 2027-07-01T12:00:00Z, "
             "seconds since 1970 or infinity, not "
               + server::printable(server::shortened(json::serialize(*x), 64));
}

/// @returns what is wrong with `scopes`, or nothing.
std::string read_scopes_in(const json::object& from, key_scopes& into) {
  const auto* x = from.if_contains("scopes");
  if (x == nullptr || *x == "unset")
    return {};
  if (!check(*x, text({}, {}).many()).empty())
    return "scopes has to be an array of strings, or \"unset\"";
  std::string names;
  for (const auto& one : x->get_array())
    names += std::string{one.get_string()} + ',';
  return read_scopes(names, into);
}

api_result list_scopes(api_server&, const api_request&) {
  json::array all;
  for (const auto& x : api_scopes())
    all.push_back(json::object{
      {"name", x.name}, {"desc", x.help}, {"explicit", x.is_explicit}});
  return json::value(json::object{{"scopes", std::move(all)}});
}

api_result create_key(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  key_scopes only;
  if (const auto wrong = read_scopes_in(body, only); !wrong.empty())
    return api_result::failure(400, "BAD_REQUEST", wrong);
  std::string expires;
  if (const auto wrong = read_end(body, expires); !wrong.empty())
    return api_result::failure(400, "BAD_REQUEST", wrong);
  const ops::create_key key{.name = server::text_in(body, "name"),
                            .role = server::text_in(body, "role"),
                            .scopes = print_scopes(only),
                            .expires = expires,
                            .note = server::text_in(body, "desc"),
                            .enable =
                              server::text_in(body, "enable") != "false",
                            .topics = server::texts_in(body, "topics"),
                            .groups = server::texts_in(body, "groups"),
                            .manager = request.who.tenant,
                            .by = request.who.persons};
  if (find_key(api, server::text_in(body, "name"), {}))
    return api_result::failure(400, "BAD_REQUEST",
                               "an API key with this name exists already");
  return to_api(api.run(request, key));
}

api_result show_key(api_server& api, const api_request& request) {
  const auto& name = request.parameter("name");
  auto found = find_key(api, name, request.who.tenant);
  if (!found)
    return no_such_key(name);
  return json::value(std::move(*found));
}

api_result change_key(api_server& api, const api_request& request) {
  const auto& name = request.parameter("name");
  const auto& body = request.body.as_object();
  key_scopes only;
  if (const auto wrong = read_scopes_in(body, only); !wrong.empty())
    return api_result::failure(400, "BAD_REQUEST", wrong);
  std::string expires;
  if (const auto wrong = read_end(body, expires); !wrong.empty())
    return api_result::failure(400, "BAD_REQUEST", wrong);
  const auto& manager = request.who.tenant;
  if (auto no = refuse_change(api, name, manager))
    return std::move(*no);
  std::optional<scoped_role> new_role;
  if (body.contains("role")) {
    const auto granted =
      ops::grant_key_role(api.node(), server::text_in(body, "role"), manager);
    if (!granted)
      return to_api(granted.error());
    new_role = *granted;
  }
  return to_api(ops::change_api_key(api.node(), name, manager, [&](api_key& x) {
    const auto old_role = role_text(x.role, x.tenant);
    const auto old_scopes = print_scopes(x.scopes);
    if (new_role) {
      x.role = new_role->role;
      x.tenant = new_role->tenant;
    }
    if (body.contains("scopes"))
      x.scopes = only;
    // The caller may hold this key, and must not approve the jobs that it can
    // now create. A key of unknown persons stays one.
    if (!x.creators.empty()
        && (role_text(x.role, x.tenant) != old_role
            || print_scopes(x.scopes) != old_scopes))
      devices::add_persons(x.creators, request.who.persons);
    if (body.contains("topics"))
      x.bindings.topics = server::texts_in(body, "topics");
    if (body.contains("groups"))
      x.bindings.groups = server::texts_in(body, "groups");
    if (body.contains("desc"))
      x.description = server::text_in(body, "desc");
    if (body.contains("enable"))
      x.enabled = body.at("enable").as_bool();
    if (body.contains("expired_at"))
      x.expires_ms = *read_expiry(expires);
  }));
}

api_result delete_key(api_server& api, const api_request& request) {
  const auto& name = request.parameter("name");
  if (auto no = refuse_change(api, name, request.who.tenant))
    return std::move(*no);
  return no_content(
    api.run(request, ops::delete_key{name, request.who.tenant}));
}

constexpr api_field scope_fields[] = {
  text("name", "The name of the scope, as a key lists it").must(),
  text("desc", "What the scope allows").must(),
  boolean("explicit", "Whether a key has the scope only if the key lists it")
    .must()};
constexpr api_field scope_list[] = {
  object("scopes", "All scopes", scope_fields).many().must()};
constexpr api_outcome listed_scopes[] = {
  {200, "The scopes", object(scope_list)}};
constexpr api_outcome listed[] = {
  {200, "All keys, without secrets", object(key_fields).many()}};
constexpr api_outcome made[] = {
  {200, "The key with its secret, which is shown only this once",
   object(made_fields)},
  {400, "A key with this name exists already"}};
constexpr api_outcome shown[] = {{200, "The key", object(key_fields)},
                                 {404, "The key does not exist"}};
constexpr api_outcome changed[] = {
  {200, "The changed key", object(key_fields)},
  {404, "The key does not exist"},
  {409, "The key is defined in a file, and must be changed there"}};
constexpr api_outcome deleted[] = {
  {204, "The key was deleted, and is refused from now on"},
  {404, "The key does not exist"},
  {409, "The key is defined in a file, and must be changed there"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/api_key",
   .summary = "List all keys",
   .access = api_access::people,
   .answer = &list_keys,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/api_key",
   .summary = "Create a key",
   .access = api_access::people,
   .answer = &create_key,
   .outcomes = made,
   .body = &new_key,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/api_key/{name}",
   .summary = "Show a key",
   .access = api_access::people,
   .answer = &show_key,
   .outcomes = shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/api_key/{name}",
   .summary = "Change the given fields of a key",
   .access = api_access::people,
   .answer = &change_key,
   .outcomes = changed,
   .body = &changed_key,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/api_key/{name}",
   .summary = "Delete a key",
   .access = api_access::people,
   .answer = &delete_key,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/api_key_scopes",
   .summary = "List the scopes that a key can be limited to",
   .access = api_access::read,
   .answer = &list_scopes,
   .outcomes = listed_scopes,
   .tenants = api_tenancy::no_data,
   .scope = route_scope::none,
   .redaction = api_redaction::none,
   .strictness = api_strictness::lenient},
};

} // namespace keys_routes
} // namespace

std::span<const api_call> key_calls() { return keys_routes::calls; }

} // namespace troupe::admin
