// Users with passwords, as EMQX's built-in database has them.

#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/chain_handlers.hpp"
#include "admin/api/sorted_page.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/certificates/certificate_retirement.hpp"
#include "admin/operations/errors.hpp"
#include "auth/user_import.hpp"
#include "base/tenant_name.hpp"
#include "base/text_file.hpp"
#include "server/access/chain_plan.hpp"
#include "server/access/password_hasher.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <future>
#include <sys/resource.h>
#include <unistd.h>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace accounts_routes {

constexpr int nice = 5; ///< of threads that compute hashes

constexpr std::string_view database = "password_based:built_in_database";

constexpr api_field authenticator = text(
  "id", "password_based:built_in_database; the colon may be written as %3A");
constexpr api_field superuser =
  boolean("is_superuser", "Whether the user bypasses the ACL");

constexpr api_field tenant_field =
  text("namespace",
       "The user's tenant, or @head-office; empty text means none. "
       "A tenant's key or user can name only its own, which is the default");
constexpr api_field tenant_parameter =
  text("ns", "The user's tenant, or @head-office; users of others are missing")
    .in(1, static_cast<std::int64_t>(base::tenant_name_max));

constexpr api_field kind_parameter =
  text("user_id_type", "Whether user_id is a user name, which is the default, "
                       "or a client ID. Tenants have no such client IDs")
    .one_of("username|clientid");

constexpr api_field user_fields[] = {
  text("user_id", "The user name").must(),
  superuser,
  text("namespace", "The user's tenant, if any"),
  text("user_id_type", "clientid if user_id is a client ID; otherwise absent"),
  text("file", "The password file that defines the user, if any"),
};
constexpr api_field new_user_fields[] = {
  text("user_id", "The user name")
    .must()
    .in(1, static_cast<std::int64_t>(server::shared_access::name_max)),
  text("password", "The password").must().in(1, 65'535),
  superuser,
  tenant_field,
};
constexpr api_field changed_user_fields[] = {
  text("password",
       "The new password; if it is omitted, the password is not changed")
    .in(1, 65'535),
  superuser,
  tenant_field,
};
constexpr api_field new_user = object(new_user_fields);
constexpr api_field changed_user = object(changed_user_fields);

/// @param user  an `auth::user` or an `auth::user_table::record`.
template <class User>
json::value row_of(const api_request& request, const std::string& name,
                   const User& user) {
  json::object row{{"user_id", name}, {"is_superuser", user.superuser}};
  if (!user.tenant.empty())
    row["namespace"] = std::string{user.tenant};
  if (request.parameter("user_id_type") == "clientid")
    row["user_id_type"] = "clientid";
  return row;
}

server::user_kind kind_of(const api_request& request) {
  return request.parameter("user_id_type") == "clientid"
           ? server::user_kind::client_id
           : server::user_kind::user_name;
}

bool may_see(const api_request& request, std::string_view tenant) {
  return request.who.tenant.empty() || request.who.tenant == tenant;
}

/// Whether the caller may see a user of this tenant, and `ns` selects it.
bool is_selected(const api_request& request, std::string_view tenant) {
  return may_see(request, tenant)
         && (!request.has("ns") || tenant == request.parameter("ns"));
}

base::result<void> check_tenant(api_server& api, const std::string& tenant) {
  if (tenant == base::head_office
      || tenant_exists(api.node().shared().records, tenant))
    return {};
  return ops::invalid("there is no tenant "
                      + ops::in_quotes(server::shortened(tenant, 100))
                      + "; create it first");
}

base::result<void> check_owner(const api_request& request,
                               const auth::user& user) {
  // It would capture the client of that ID, whichever user name that sends.
  if (kind_of(request) == server::user_kind::client_id
      && base::is_tenant_name(user.tenant))
    return base::error{base::error_kind::forbidden,
                       "a tenant cannot have the password of a client ID; "
                       "create a user name instead"};
  return {};
}

/// Applies the body's `namespace`, if there is one.
base::result<void> set_tenant(api_server& api, const api_request& request,
                              auth::user& user) {
  if (request.body.as_object().contains("namespace"))
    user.tenant = server::text_in(request.body.as_object(), "namespace");
  if (!may_see(request, user.tenant))
    return base::error{base::error_kind::forbidden,
                       "the namespace can only be " + request.who.tenant};
  return check_tenant(api, user.tenant);
}

api_result changed_meanwhile(const std::string& name) {
  return api_result::failure(409, "CONFLICT",
                             "another request has changed the user "
                               + server::printable(name)
                               + " in the meantime; try again");
}

std::optional<api_result> wrong_place(const api_request& request) {
  if (request.parameter("id") == database)
    return std::nullopt;
  return api_result::failure(
    404, "NOT_FOUND",
    "there is no authenticator " + server::printable(request.parameter("id"))
      + " that has users; use " + std::string{database});
}

api_result no_such_user(const std::string& name) {
  return api_result::failure(404, "NOT_FOUND",
                             "there is no user " + server::printable(name));
}

api_result name_is_taken(const std::string& name) {
  return api_result::failure(409, "ALREADY_EXISTS",
                             "there is a user " + server::printable(name)
                               + " already: change the user with PUT");
}

struct user_file {
  std::shared_ptr<const auth::user_table> users; ///< null: there is none
  std::string name;
};

user_file file_of(api_server& api, const api_request& request) {
  return api.on_control([kind = kind_of(request)](server::broker& of) {
    const auto& files = of.accounts().of_files();
    const auto& names = of.settings().auth_users;
    return kind == server::user_kind::user_name
             ? user_file{files.users, names.file}
             : user_file{files.client_ids, names.clientid_file};
  });
}

/// The file is looked at first, and changed by hand alone.
std::optional<api_result> stands_in_file(api_server& api,
                                         const api_request& request,
                                         const std::string& name) {
  const auto file = file_of(api, request);
  const auto found = file.users ? file.users->find(name) : std::nullopt;
  if (!found)
    return std::nullopt;
  if (!is_selected(request, found->tenant))
    return request.call->method == api_method::post ? name_is_taken(name)
                                                    : no_such_user(name);
  if (!request.who.tenant.empty())
    return api_result::failure(
      409, "ALREADY_EXISTS",
      "the user " + server::printable(name)
        + " is defined in a file, which only the head office can change");
  return api_result::failure(409, "ALREADY_EXISTS",
                             "the user " + server::printable(name)
                               + " is defined in the file "
                               + server::printable(file.name)
                               + ": change it there (troupe passwd), and "
                                 "reload");
}

/// In force here when this returns.
std::optional<api_result> not_kept(api_server& api,
                                   const base::result<void>& said) {
  if (!said && !actors::is_outdated(said))
    return api_result::failure(
      503, "SERVICE_UNAVAILABLE",
      "the cluster has no quorum; the change takes effect when a majority of "
      "the nodes is available again");
  api.on_control([](server::broker& of) { of.shared_accounts().apply(); });
  return std::nullopt;
}

config::auth_users user_settings(api_server& api) {
  return api.on_control(
    [](server::broker& of) { return of.settings().auth_users; });
}

/// Takes long, on a thread that gives way to those of clients.
/// @returns what is wrong with the password, or nothing.
std::string set_password(api_server& api, auth::user& into,
                         const std::string& password) {
  server::password_hasher hasher{user_settings(api)};
  const auto work = [&] {
    ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), nice);
    return hasher.run(into, password);
  };
  return std::async(std::launch::async, work).get();
}

api_result list_users(api_server& api, const api_request& request) {
  if (auto no = wrong_place(request))
    return std::move(*no);
  const auto& like = request.parameter("like_user_id");
  const auto& only = request.parameter("user_id");
  const auto& wanted = request.parameter("is_superuser");
  const auto fits = [&](const std::string& name, const auto& user) {
    return is_selected(request, user.tenant) && name.find(like) != name.npos
           && (only.empty() || name == only)
           && (wanted.empty() || (wanted == "true") == user.superuser);
  };
  const auto kind = kind_of(request);
  const auto file = file_of(api, request);
  const auto& shared = accounts_of(api);
  const auto stored = api.on_control([kind](server::broker& of) {
    const auto& part = of.accounts().of_api();
    return kind == server::user_kind::user_name ? part.users : part.client_ids;
  });
  const bool is_filtered = !like.empty() || !only.empty() || !wanted.empty()
                           || request.has("ns") || !request.who.tenant.empty();
  // The users of the file come first, in its order, and the others by name.
  return sorted_page(request, [&](const std::string& after, std::size_t limit) {
    list_part part;
    std::size_t count = 0;
    std::size_t unhidden = stored ? stored->size() : 0;
    const auto add = [&](std::string key, const std::string& name,
                         const auto& user) {
      if (part.rows.size() == limit)
        part.next = part.rows.back().first;
      else if (key > after)
        part.rows.emplace_back(std::move(key), row_of(request, name, user));
    };
    if (file.users && !after.starts_with('s'))
      file.users->each([&](const std::string& name, const auto& user) {
        unhidden -= stored && stored->find(name) ? 1 : 0;
        if (fits(name, user))
          add('f' + storage::key_of(std::uint64_t{++count}), name, user);
      });
    if (request.who.tenant.empty())
      for (auto& row : part.rows)
        row.second.as_object()["file"] = file.name;
    const auto total = count + unhidden;
    const auto add_stored = [&](const auth::user& user) {
      if (fits(user.name, user)
          && !(file.users && file.users->find(user.name))) {
        ++count;
        add('s' + user.name, user.name, user);
      }
      // The first part counts the matches of a filter.
      return part.next.empty() || (is_filtered && after.empty());
    };
    if (only.empty())
      shared.for_each_user(kind, after.starts_with('s') ? after.substr(1) : "",
                           add_stored);
    else if (const auto user = shared.find_user(only, nullptr, kind))
      add_stored(*user);
    part.count = is_filtered ? count : total;
    return base::result<list_part>{std::move(part)};
  });
}

/// A user that a tenant creates must not lock out or capture the clients of
/// others.
base::result<void> check_new_user_of_tenant(server::broker& broker) {
  constexpr auto chain = server::chain_kind::authentication;
  const auto& accounts = broker.accounts();
  if (const auto& certificates = broker.settings().auth_certificate;
      certificates.enable && !certificates.user_must_exist)
    return ops::conflict(
      "a built-in user would move the certificate of the same name into this "
      "tenant, so the head office has to set "
      "auth.certificate.user_must_exist first");
  if (accounts.backends().has_late_login_hook())
    return ops::conflict(
      "a built-in user could hide a hook server's user of the same name, so "
      "the head office has to give that server the position first");
  bool is_behind_users = false;
  bool has_backend = false;
  for (const auto& link : accounts.backends().links(chain)) {
    is_behind_users = is_behind_users || link.id == server::built_in_users_id;
    // A disabled back end counts, because it can be enabled again.
    if (server::is_built_in(chain, link.id))
      continue;
    if (is_behind_users)
      return ops::conflict(
        "a built-in user could hide a back end's user of the same name, so the "
        "head office has to move the built-in database behind all back ends "
        "first");
    has_backend = true;
  }
  if (!has_backend && !accounts.of_files().users && !accounts.shared_users())
    return ops::conflict("the first built-in user makes all clients log in, so "
                         "the head office has to create it");
  return {};
}

api_result create_user(api_server& api, const api_request& request) {
  if (auto no = wrong_place(request))
    return std::move(*no);
  const auto& body = request.body.as_object();
  auth::user made;
  made.name = server::text_in(body, "user_id");
  made.superuser = server::text_in(body, "is_superuser") == "true";
  if (const auto wrong = auth::problem_of_name(made.name); !wrong.empty())
    return api_result::failure(400, "BAD_REQUEST", wrong);
  made.tenant =
    request.has("ns") ? request.parameter("ns") : request.who.tenant;
  if (const auto valid = set_tenant(api, request, made); !valid)
    return to_api(valid.error());
  if (!is_selected(request, made.tenant))
    return to_api(ops::invalid("the parameter ns and the field namespace name "
                               "different tenants; remove one of them"));
  if (!request.who.tenant.empty())
    if (const auto harmless = api.on_control(&check_new_user_of_tenant);
        !harmless)
      return to_api(harmless.error());
  if (auto no = stands_in_file(api, request, made.name))
    return std::move(*no);
  if (const auto wrong =
        set_password(api, made, server::text_in(body, "password"));
      !wrong.empty())
    return api_result::failure(400, "BAD_REQUEST", wrong);
  if (const auto allowed = check_owner(request, made); !allowed)
    return to_api(allowed.error());
  auto& shared = accounts_of(api);
  const auto said = shared.put(made, 0, kind_of(request));
  if (actors::is_outdated(said))
    return name_is_taken(made.name);
  if (auto no = not_kept(api, said))
    return std::move(*no);
  return {201, row_of(request, made.name, made)};
}

api_result show_user(api_server& api, const api_request& request) {
  if (auto no = wrong_place(request))
    return std::move(*no);
  const auto& name = request.parameter("user_id");
  const auto file = file_of(api, request);
  if (const auto found = file.users ? file.users->find(name) : std::nullopt) {
    if (!is_selected(request, found->tenant))
      return no_such_user(name);
    auto row = row_of(request, name, *found);
    if (request.who.tenant.empty())
      row.as_object()["file"] = file.name;
    return row;
  }
  const auto found =
    accounts_of(api).find_user(name, nullptr, kind_of(request));
  return found && is_selected(request, found->tenant)
           ? api_result{row_of(request, name, *found)}
           : no_such_user(name);
}

api_result change_user(api_server& api, const api_request& request) {
  if (auto no = wrong_place(request))
    return std::move(*no);
  const auto& name = request.parameter("user_id");
  const auto& body = request.body.as_object();
  if (auto no = stands_in_file(api, request, name))
    return std::move(*no);
  auto& shared = accounts_of(api);
  std::uint64_t revision = 0;
  auto found = shared.find_user(name, &revision, kind_of(request));
  if (!found || !is_selected(request, found->tenant))
    return no_such_user(name);
  if (const auto valid = set_tenant(api, request, *found); !valid)
    return to_api(valid.error());
  if (body.contains("is_superuser"))
    found->superuser = server::text_in(body, "is_superuser") == "true";
  if (body.contains("password"))
    if (const auto wrong =
          set_password(api, *found, server::text_in(body, "password"));
        !wrong.empty())
      return api_result::failure(400, "BAD_REQUEST", wrong);
  if (const auto allowed = check_owner(request, *found); !allowed)
    return to_api(allowed.error());
  const auto said = shared.put(*found, revision, kind_of(request));
  if (actors::is_outdated(said))
    return changed_meanwhile(name);
  if (auto no = not_kept(api, said))
    return std::move(*no);
  return row_of(request, name, *found);
}

api_result delete_user(api_server& api, const api_request& request) {
  if (auto no = wrong_place(request))
    return std::move(*no);
  const auto& name = request.parameter("user_id");
  if (auto no = stands_in_file(api, request, name))
    return std::move(*no);
  auto& shared = accounts_of(api);
  std::uint64_t revision = 0;
  const auto found = shared.find_user(name, &revision, kind_of(request));
  if (!found || !is_selected(request, found->tenant))
    return no_such_user(name);
  if (base::is_tenant_name(found->tenant))
    if (const auto retired =
          api.on_control(&ops::certificate_retirement::of).of_users({name});
        !retired)
      return to_api(retired.error());
  const auto said = shared.remove_user(name, revision, kind_of(request));
  if (!said && said.error().kind == base::error_kind::conflict)
    return changed_meanwhile(name);
  if (auto no = not_kept(api, said))
    return std::move(*no);
  return api_result::nothing();
}

/// For the built-in database, clients no longer have to log in.
api_result delete_authenticator(api_server& api, const api_request& request) {
  if (request.parameter("id") != database)
    return chain_handlers{api, request, server::chain_kind::authentication}
      .remove();
  return put_in_force(api, accounts_of(api).stop_requiring_login());
}

/// Gives an imported user the tenant of the parameter `ns`, or else that of the
/// user who is replaced.
/// @param names_tenants  whether any user of the file has a namespace.
/// @returns what is wrong, or nothing.
std::string place_imported(const api_request& request, bool names_tenants,
                           const std::optional<auth::user>& replaced,
                           auth::user& user) {
  const auto& given = request.parameter("ns");
  if (!user.tenant.empty())
    return base::is_tenant_name(given) && user.tenant != given
             ? "the user's namespace is not " + given + ", which ns names"
             : std::string{};
  if (!replaced) {
    user.tenant = given;
    return given.empty() && names_tenants
             ? "other users have a namespace, but this one has none: write "
               "one, or pass ns=@head-office for the head office's users"
             : "";
  }
  const bool gets_grant =
    replaced->tenant.empty() && given == base::head_office;
  user.tenant = gets_grant ? given : replaced->tenant;
  return given.empty() || given == user.tenant
           ? std::string{}
           : "the user exists outside of " + given
               + ": to move the user, write the namespace into the file";
}

/// All users of a file or none; those who are there are replaced.
api_result import_users(api_server& api, const api_request& request) {
  if (auto no = wrong_place(request))
    return std::move(*no);
  auth::import_options options;
  const auto settings = user_settings(api);
  const auto& named = request.parameter("hashed_with");
  if (const auto& how = named.empty() ? settings.hashed_with : named;
      !how.empty()) {
    const auto hashes = auth::hashed_with::parse(how);
    if (!hashes)
      return api_result::failure(400, "BAD_REQUEST", hashes.error());
    options.hashes = hashes.value();
  }
  const auto file = base::decode_text(
    std::string{request.body.as_string()},
    {request.parameter("encoding"), base::named_with::parameter});
  if (!file)
    return to_api(file.error());
  server::password_hasher hasher{settings};
  const auto work = [&] {
    ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), nice);
    auto read = auth::import_users(file->text, options);
    if (read.problems.count == 0)
      hasher.run_all(read.users, read.problems);
    return read;
  };
  auto read = std::async(std::launch::async, work).get();
  auto& shared = accounts_of(api);
  std::vector<auth::user> all;
  const bool names_tenants =
    std::ranges::any_of(read.users, [](const auth::imported_user& x) {
      return base::is_tenant_name(x.who.tenant);
    });
  for (auto& x : read.users) {
    if (auto no = stands_in_file(api, request, x.who.name))
      return std::move(*no);
    if (auto wrong = place_imported(
          request, names_tenants,
          shared.find_user(x.who.name, nullptr, kind_of(request)), x.who);
        !wrong.empty())
      read.problems.add(x.line, std::move(wrong));
    else if (const auto known = check_tenant(api, x.who.tenant); !known)
      read.problems.add(x.line, known.error().message);
    if (x.who.name.size() > server::shared_access::name_max)
      read.problems.add(x.line, "the user name is too long");
    all.push_back(std::move(x.who));
  }
  if (read.problems.count != 0)
    return api_result::failure(
      400, "BAD_REQUEST",
      read.problems.listed.front().in("the file")
        + (read.problems.count == 1
             ? ""
             : "; and " + std::to_string(read.problems.count - 1) + " more"));
  if (all.empty())
    return api_result::failure(400, "BAD_REQUEST",
                               "the file contains no users");
  for (const auto& user : all)
    if (const auto allowed = check_owner(request, user); !allowed)
      return to_api(allowed.error());
  if (auto no = not_kept(api, shared.put(all, kind_of(request))))
    return std::move(*no);
  return api_result::nothing();
}

constexpr api_field import_parameters[] = {
  authenticator,
  kind_parameter,
  text("type",
       "plain or hash; ignored, because the file's columns say which it is"),
  text("hashed_with", "The algorithm of the hashes, as for troupe passwd "
                      "import; auth.users.hashed_with by default"),
  encoding_parameter,
  text("ns", "The tenant of the users for whom the file names none, or "
             "@head-office")
    .in(1, static_cast<std::int64_t>(base::tenant_name_max)),
};
constexpr api_field list_parameters[] = {
  authenticator,
  kind_parameter,
  text("user_id", "Only the user of this name"),
  text("like_user_id", "Only users whose name contains this text"),
  text("ns", "Only users of this tenant"),
  boolean("is_superuser", "Only superusers, or only other users"),
  page_parameter,
  limit_parameter,
  list_cursor_parameter,
};
constexpr api_field one_parameters[] = {authenticator,
                                        text("user_id", "The user name"),
                                        kind_parameter, tenant_parameter};
constexpr api_field create_parameters[] = {
  authenticator, kind_parameter,
  text("ns", "The user's tenant, like the field namespace")
    .in(1, static_cast<std::int64_t>(base::tenant_name_max))};
constexpr api_outcome listed[] = {
  {200,
   "The users of the password file, followed by those of the built-in database",
   page_of(user_fields)},
  {404, "There is no such authenticator"}};
constexpr api_outcome made[] = {
  {201, "The user can log in on all nodes", object(user_fields)},
  {400, "The name or the password is invalid"},
  {409, "The user exists already, in the built-in database or in the password "
        "file"}};
constexpr api_outcome imported[] = {
  {204, "All imported users can log in on all nodes"},
  {400, "A user is invalid, so none was imported"},
  {409,
   "A user is already defined in the password file, so none was imported"}};
constexpr api_outcome shown[] = {{200, "The user", object(user_fields)},
                                 {404, "The user does not exist"}};
constexpr api_outcome changed[] = {
  {200, "The user was changed, and the user's clients have to log in again",
   object(user_fields)},
  {404, "The user does not exist"},
  {409, "The user is defined in the password file, and must be changed there"}};
constexpr api_outcome deleted[] = {
  {204, "The user was deleted, and the user's clients are disconnected"},
  {404, "The user does not exist"},
  {409, "The user is defined in the password file, and must be changed there"}};
constexpr api_outcome authenticator_deleted[] = {
  {204, "It was deleted. Connected clients of a back end stay connected"},
  {404, "There is no such authenticator"},
  {409, "The built-in database still has users, or the authenticator is "
        "defined in the configuration file"}};

constexpr api_call calls[] = {
  {.method = api_method::del,
   .path = "/authentication/{id}",
   .summary = "Delete an authenticator, or stop requiring logins for the empty "
              "built-in database",
   .access = api_access::change,
   .answer = &delete_authenticator,
   .outcomes = authenticator_deleted,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/authentication/{id}/users",
   .summary = "List users",
   .access = api_access::read,
   .answer = &list_users,
   .parameters = list_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/authentication/{id}/users",
   .summary = "Create a user",
   .access = api_access::change,
   .answer = &create_user,
   .parameters = create_parameters,
   .outcomes = made,
   .body = &new_user,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/authentication/{id}/import_users",
   .summary = "Import users from a CSV or JSON file",
   .access = api_access::change,
   .answer = &import_users,
   .parameters = import_parameters,
   .outcomes = imported,
   .body = &uploaded_file,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/authentication/{id}/users/{user_id}",
   .summary = "Show a user",
   .access = api_access::read,
   .answer = &show_user,
   .parameters = one_parameters,
   .outcomes = shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/authentication/{id}/users/{user_id}",
   .summary = "Change the given fields of a user",
   .access = api_access::change,
   .answer = &change_user,
   .parameters = one_parameters,
   .outcomes = changed,
   .body = &changed_user,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/authentication/{id}/users/{user_id}",
   .summary = "Delete a user",
   .access = api_access::change,
   .answer = &delete_user,
   .parameters = one_parameters,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner},
};

} // namespace accounts_routes
} // namespace

std::span<const api_call> account_calls() { return accounts_routes::calls; }

} // namespace troupe::admin
