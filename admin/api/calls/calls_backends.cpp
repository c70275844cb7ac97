// The chains of authenticators and ACL sources, with EMQX's routes. Deleting an
// authenticator is in calls_accounts.cpp, and the status in calls_exporter.cpp.

#include "admin/api/calls/calls.hpp"
#include "admin/api/chain_handlers.hpp"
#include "admin/api/driver_fields.hpp"
#include "admin/api/emqx_settings.hpp"
#include "admin/operations/clients/clients.hpp"
#include "config/text.hpp"
#include "server/broker.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace backend_routes {

namespace json = boost::json;
using handlers = chain_handlers;
using enum api_method;

template <api_result (handlers::*Handler)()>
constexpr api_patient of_logins =
  &on_chain<server::chain_kind::authentication, Handler>;
template <api_result (handlers::*Handler)()>
constexpr api_patient of_acl =
  &on_chain<server::chain_kind::authorization, Handler>;

api_result show_settings(api_server& api, const api_request& /*request*/) {
  return json::value(api.on_control([](server::broker& broker) {
    const auto& acl = broker.settings().auth_acl;
    const bool allows = broker.accounts().no_match() == auth::decision::allow;
    return json::object{
      {"no_match", allows ? "allow" : "deny"},
      {"no_match_is_auto",
       broker.accounts().chosen_no_match() == auth::decision::ignore},
      {"deny_action",
       acl.deny == config::deny_action::disconnect ? "disconnect" : "ignore"},
      {"cache", json::object{{"enable", acl.cache_entries != 0},
                             {"max_size", acl.cache_entries},
                             {"ttl", config::print(acl.cache_ttl)}}}};
  }));
}

api_result change_settings_of_chain(api_server& api,
                                    const api_request& request) {
  auto others = request.body.as_object();
  others.erase("no_match");
  others.erase("no_match_is_auto");
  if (!others.empty())
    if (auto set =
          set_section(api, request, "authorization.", others, &show_settings);
        set.status != 200)
      return set;
  auto changed = of_acl<&handlers::set_no_match>(api, request);
  return changed.status == 204 ? show_settings(api, request)
                               : std::move(changed);
}

api_result reset_cache_of_client(api_server& api, const api_request& request) {
  const auto client =
    api.run(request, ops::show_client{.id = request.parameter("clientid"),
                                      .skips_backlog = true});
  return client ? of_acl<&handlers::reset_cache>(api, request)
                : to_api(client.error(), "CLIENTID_NOT_FOUND");
}

constexpr api_field definition = any(
  "",
  "The settings in docs/reference/backends.md. Secrets are shown as ******, "
  "and sending that value keeps a secret unless the address changes");
constexpr std::string_view position_help = "front, rear, before:ID or after:ID";
constexpr api_field position_parameters[] = {text("position", position_help)};
constexpr api_field move_fields[] = {text("position", position_help).must()};
constexpr api_field move_body = object(move_fields);
constexpr api_field enabled = boolean("enable", "Whether it is asked").must();
constexpr api_field from_file =
  boolean("from_file", "Whether the configuration file defines it");
constexpr api_field authenticator_fields[] = {
  text("id", "The mechanism, with a colon and the back end if it has one")
    .must(),
  text("mechanism", "How clients authenticate").must(),
  text("backend", "Where the credentials are, if the mechanism has a choice"),
  enabled,
  from_file,
  text("file", "The password file of the built-in database, if it has one"),
  driver_schema::further_settings,
};
constexpr api_field source_fields[] = {
  text("type", "The type of the ACL source").must(),
  enabled,
  from_file,
  text("path", "The ACL file, if the type is file"),
  driver_schema::further_settings,
};
constexpr api_field type_fields[] = {
  text("id", "The id of an authenticator, or the type of an ACL source").must(),
  text("title", "The name of the type for display").must(),
  object("fields", "Its settings", driver_schema::setting_fields).many().must(),
};
constexpr api_field sources_fields[] = {
  object("sources",
         "The ACL sources in the order in which they are asked, each "
         "also with its settings",
         source_fields)
    .must()
    .many()};
constexpr api_field settings_fields[] = {
  text("no_match", "The decision if no ACL rule matches. In a request, auto "
                   "returns to the configuration file's value")
    .one_of("allow|deny|auto")
    .must(),
  boolean("no_match_is_auto",
          "Whether no_match is not set, so that a client with an allow rule of "
          "its own is denied all else; it is read-only"),
  text("deny_action", "The setting auth.acl.deny_action"),
  any("cache", "The cache settings of [auth.acl]"),
  driver_schema::further_settings,
};
constexpr api_field settings_body = object(settings_fields);

constexpr api_outcome invalid{400, "The settings are invalid, or the chain "
                                   "already has this type (ALREADY_EXISTS)"};
constexpr api_outcome missing{404, "The chain has no such link"};
constexpr api_outcome conflicting{
  409,
  "Another change came first, or a setting needs the upgrade to be finalized"};
constexpr api_outcome fixed{
  409, "It is built in or defined in the configuration "
       "file, or a setting needs the upgrade to be finalized"};
constexpr api_outcome in_force{204, "The change is in force"};
constexpr api_outcome authenticators[] = {
  {200,
   "The authenticators in the order in which they are asked, followed by SCRAM "
   "and certificates. Each also has its settings",
   object(authenticator_fields).many()}};
constexpr api_outcome sources[] = {
  {200, "The ACL sources", object(sources_fields)}};
constexpr api_outcome authenticator_created[] = {
  {200, "It was added at the end, even if its server does not answer yet",
   definition},
  invalid,
  conflicting};
constexpr api_outcome source_created[] = {
  {204, "It was added at the end, even if its server does not answer yet"},
  invalid,
  conflicting};
constexpr api_outcome shown[] = {{200, "The settings", definition}, missing};
constexpr api_outcome replaced[] = {
  in_force, {400, "The settings are invalid"}, missing, fixed};
constexpr api_outcome deleted[] = {in_force, missing, fixed};
constexpr api_outcome moved[] = {
  in_force,
  {400, "The position is invalid"},
  missing,
  {409, "The move would reorder the links of the configuration file"}};
constexpr api_outcome tested[] = {
  {204, "This node could use the back end"},
  {400, "The settings are invalid, or the test has failed (TEST_FAILED)"}};
constexpr api_outcome described[] = {
  {200, "The types", object(type_fields).many()}};
constexpr api_outcome emptied[] = {
  {204, "The caches are empty on all nodes that answered"}};
constexpr api_outcome emptied_for_client[] = {
  {204,
   "The cached answers of ACL sources were removed, also for other clients"},
  {404, "The client is not connected and has no session"}};
constexpr api_outcome settings_shown[] = {
  {200, "The settings that are in force", settings_body}};
constexpr api_outcome settings_changed[] = {
  {200, "The settings that are in force", settings_body},
  {400, "A value is invalid or cannot be honoured. Nothing was changed"},
  conflicting};

constexpr api_call lenient_route(api_method method, std::string_view path,
                                 std::string_view summary, api_patient answer,
                                 std::span<const api_outcome> outcomes,
                                 const api_field* body = nullptr,
                                 std::span<const api_field> parameters = {}) {
  return {.method = method,
          .path = path,
          .summary = summary,
          .access = method == get ? api_access::read : api_access::change,
          .answer = answer,
          .parameters = parameters,
          .outcomes = outcomes,
          .body = body,
          .strictness = api_strictness::lenient};
}

constexpr api_call calls[] = {
  lenient_route(get, "/authentication", "List the authenticators",
                of_logins<&handlers::list>, authenticators),
  lenient_route(post, "/authentication", "Create an authenticator",
                of_logins<&handlers::create>, authenticator_created,
                &definition),
  lenient_route(get, "/authentication/types",
                "List the types of authenticators", of_logins<&handlers::types>,
                described),
  in_pool(api_pool::probes,
          lenient_route(post, "/authentication/test",
                        "Test an authenticator without storing it",
                        of_logins<&handlers::test>, tested, &definition)),
  in_pool(api_pool::lookups,
          lenient_route(get, "/authentication/{id}", "Show an authenticator",
                        of_logins<&handlers::show>, shown)),
  lenient_route(put, "/authentication/{id}",
                "Replace the settings of an authenticator",
                of_logins<&handlers::replace>, replaced, &definition),
  lenient_route(put, "/authentication/{id}/position/{position}",
                "Move an authenticator", of_logins<&handlers::move>, moved,
                nullptr, position_parameters),
  lenient_route(post, "/authentication/node_cache/reset",
                "Empty the caches of the authenticators",
                of_logins<&handlers::reset_cache>, emptied),
  lenient_route(get, "/authorization/sources", "List the ACL sources",
                of_acl<&handlers::list>, sources),
  lenient_route(post, "/authorization/sources", "Create an ACL source",
                of_acl<&handlers::create>, source_created, &definition),
  lenient_route(get, "/authorization/sources/types",
                "List the types of ACL sources", of_acl<&handlers::types>,
                described),
  in_pool(api_pool::probes,
          lenient_route(post, "/authorization/sources/test",
                        "Test an ACL source without storing it",
                        of_acl<&handlers::test>, tested, &definition)),
  in_pool(api_pool::lookups,
          lenient_route(get, "/authorization/sources/{type}",
                        "Show an ACL source", of_acl<&handlers::show>, shown)),
  lenient_route(put, "/authorization/sources/{type}",
                "Replace the settings of an ACL source",
                of_acl<&handlers::replace>, replaced, &definition),
  lenient_route(del, "/authorization/sources/{type}", "Delete an ACL source",
                of_acl<&handlers::remove>, deleted),
  lenient_route(post, "/authorization/sources/{type}/move",
                "Move an ACL source", of_acl<&handlers::move>, moved,
                &move_body),
  lenient_route(get, "/authorization/settings",
                "Show the settings of authorization", &show_settings,
                settings_shown),
  lenient_route(put, "/authorization/settings",
                "Change the settings of authorization on all nodes",
                &change_settings_of_chain, settings_changed, &settings_body),
  lenient_route(post, "/authorization/node_cache/reset",
                "Empty the caches of the ACL sources",
                of_acl<&handlers::reset_cache>, emptied),
  {.method = api_method::del,
   .path = "/authorization/cache",
   .summary = "Clear the cache of authorization decisions",
   .access = api_access::change,
   .answer = of_acl<&handlers::reset_cache>,
   .outcomes = emptied},
  in_scope(route_scope::connections,
           lenient_route(del, "/clients/{clientid}/authorization/cache",
                         "Clear a client's cache of authorization decisions",
                         &reset_cache_of_client, emptied_for_client)),
};

} // namespace backend_routes
} // namespace

std::span<const api_call> backend_calls() { return backend_routes::calls; }

} // namespace troupe::admin
