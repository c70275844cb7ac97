// Hook servers, with EMQX's routes.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/chain_handlers.hpp"
#include "admin/api/driver_fields.hpp"
#include "admin/operations/access/backends.hpp"
#include "admin/operations/errors.hpp"
#include "auth/hooks/hook_connection.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace hook_routes {

namespace json = boost::json;
using server::text_in;

constexpr auto hook_chain = server::chain_kind::exhook;

server::chain_editor hook_editor(api_server& api) {
  return {api.node().shared(), hook_chain,
          api.on_control([](server::broker& broker) {
            return broker.accounts().of_files().chains.exhook;
          })};
}

/// The hooks that any node knows, with the counters of all nodes.
json::array hooks_of_nodes(const std::vector<const json::object*>& rows) {
  json::array all;
  for (const auto* row : rows)
    for (const auto& hook : row->at("hooks").as_array()) {
      auto* const same =
        std::find_if(all.begin(), all.end(), [&](const json::value& other) {
          return other.at("name") == hook.at("name");
        });
      if (same == all.end()) {
        all.push_back(hook);
        continue;
      }
      auto& sums = same->as_object()["metrics"].as_object();
      for (const auto* key : {"succeed", "failed"}) {
        const auto sum =
          server::number_in(sums, key)
          + server::number_in(hook.at("metrics").as_object(), key);
        sums[key] = sum;
      }
    }
  return all;
}

json::object server_row(const server::chain_link& link, const node_rows& all) {
  const auto rows = rows_of_backend(all.rows, hook_chain, link.id);
  auto row = combined_status(rows);
  for (const auto& member : link.definition)
    row[member.key()] = member.value();
  if (rows.empty()) // No node has put the definition in force yet.
    row["status"] = "connecting";
  row["from_file"] = link.from_file;
  row["hooks"] = hooks_of_nodes(rows);
  for (const auto* of_node : rows)
    if (const auto* version = of_node->if_contains("protocol"))
      row["protocol"] = *version;
  return row;
}

api_result list_hook_servers(api_server& api, const api_request& request) {
  const auto all = ask_all(api, request, ops::list_backends{});
  if (all.failure)
    return to_api(*all.failure);
  json::array rows;
  for (const auto& link : hook_editor(api).links())
    rows.push_back(server_row(link, all));
  return naming_missing(json::value(std::move(rows)), all);
}

api_result show_hook_server(api_server& api, const api_request& request) {
  const auto editor = hook_editor(api);
  const auto links = editor.links();
  const auto* link = server::find_link(links, request.parameter("name"));
  if (link == nullptr)
    return to_api(editor.no_such_link(request.parameter("name")));
  const auto all = ask_all(api, request, ops::list_backends{});
  if (all.failure)
    return to_api(*all.failure);
  return naming_missing(json::value(server_row(*link, all)), all);
}

api_result list_hooks(api_server& api, const api_request& request) {
  auto answer = show_hook_server(api, request);
  if (answer.status == 200) {
    json::value hooks = answer.body->at("hooks");
    *answer.body = std::move(hooks);
  }
  return answer;
}

/// The address whose failure stops clients; empty if there is none.
std::string required_url(const server::chain_link* link) {
  return link != nullptr && auth::backends::is_enabled(link->definition)
             && text_in(link->definition, "failed_action") == "deny"
           ? text_in(link->definition, "url")
           : std::string{};
}

/// A server that has never answered may want every hook, so a mistyped address
/// would stop all clients.
base::result<void> probe_new_server(api_server& api,
                                    const server::chain_links& before,
                                    const server::chain_link& link) {
  const auto url = required_url(&link);
  if (url.empty() || url == required_url(server::find_link(before, link.id)))
    return {};
  const auto facts = api.on_control([](server::broker& broker) {
    return std::pair{auth::hooks::broker_facts{broker.settings().node.name,
                                               broker.settings().cluster.name},
                     broker.rules().stopping()};
  });
  return auth::hooks::test_hook_server(link.definition, facts.first,
                                       facts.second);
}

template <bool Replaces>
api_result store_hook_server(api_server& api, const api_request& request) {
  if (!request.body.is_object())
    return to_api(ops::invalid(
      "the body must be a JSON object with the settings of the hook server"));
  auto editor = hook_editor(api);
  auto given = request.body.get_object();
  if (Replaces) {
    const auto& name = request.parameter("name");
    if (const auto editable = editor.check_editable(name); !editable)
      return to_api(editable.error());
    given.emplace("name", name);
    if (text_in(given, "name") != name)
      return to_api(ops::invalid("name: differs from the name in the path"));
  }
  const auto link = editor.prepare(std::move(given));
  if (!link)
    return to_api(link.error());
  if (const auto probed = probe_new_server(api, editor.links(), *link); !probed)
    return api_result::failure(
      400, "TEST_FAILED",
      probed.error().message
        + "; start the hook server first, or set enable to false");
  auto answer =
    put_in_force(api, Replaces ? editor.replace(*link) : editor.create(*link));
  if (answer.status != 204)
    return answer;
  return json::value(
    server_row(*link, ask_all(api, request, ops::list_backends{})));
}

api_result delete_hook_server(api_server& api, const api_request& request) {
  return put_in_force(api, hook_editor(api).remove(request.parameter("name")));
}

api_result move_hook_server(api_server& api, const api_request& request) {
  return put_in_force(
    api, hook_editor(api).move(request.parameter("name"),
                               text_in(request.body.as_object(), "position")));
}

constexpr api_field hook_definition =
  any("", "The settings in docs/reference/hooks.md");
constexpr api_field position_fields[] = {
  text("position", "front, rear, before:NAME or after:NAME").must()};
constexpr api_field position_body = object(position_fields);
constexpr api_field topic_fields[] = {
  text("topics", "The topic filters; empty means all topics").many().must()};
constexpr api_field call_fields[] = {
  integer("succeed", "Calls with a valid answer").must(),
  integer("failed", "Calls without a valid answer").must()};
constexpr api_field hook_fields[] = {
  text("name", "The name of the hook, such as message.publish").must(),
  object("params", "What the server has asked for", topic_fields).must(),
  object("metrics", "The counters of all nodes", call_fields).must()};
constexpr api_field server_fields[] = {
  text("name", "The name of the hook server").must(),
  text("url", "Its address").must(),
  boolean("enable", "Whether it is called").must(),
  any("request_timeout", "The limit for connecting and for each call"),
  text("failed_action", "What a failed call means: deny or ignore"),
  text("position", "Its place among the checks of logins and topics"),
  boolean("check_wills", "Whether message.publish gets Wills"),
  boolean("allow_lower_qos", "Whether it may lower the QoS of a message"),
  any("outage_timeout", "How long messages wait while it is away"),
  any("pool_size", "The connections of each node"),
  integer("inflight_max", "The calls that each node has open at once"),
  integer("queue_max", "The length of each node's queues"),
  any("ssl", "The TLS settings"),
  boolean("from_file", "Whether the configuration file defines it").must(),
  text("status", "The status on all nodes")
    .one_of("connected|connecting|disconnected|inconsistent|disabled")
    .must(),
  text("status_reason", "The last error on any node").must(),
  driver_schema::nodes,
  text("protocol", "The version of ExHook, once the server has answered")
    .one_of("v1|v2|v3"),
  object("hooks", "The hooks that it has asked for", hook_fields).many().must(),
  any("metrics", "succeed, failed, queued and further counters of all nodes"),
  any("node_metrics", "The same counters for each node"),
  any("node_error", "The nodes with an error"),
  driver_schema::further_settings};

constexpr api_outcome no_server{404, "There is no such hook server"};
constexpr api_outcome unusable{
  400, "The settings are invalid, the name is taken (ALREADY_EXISTS), or a new "
       "address does not answer (TEST_FAILED)"};
constexpr api_outcome unchangeable{409, "The configuration file defines it"};
constexpr api_outcome one_server{200, "The hook server with its settings",
                                 object(server_fields)};
constexpr api_outcome servers_listed[] = {
  {200, "The hook servers in the order in which they are called",
   object(server_fields).many()}};
constexpr api_outcome server_shown[] = {one_server, no_server};
constexpr api_outcome server_created[] = {
  one_server, unusable, {409, "Another change came first"}};
constexpr api_outcome server_replaced[] = {one_server, unusable, no_server,
                                           unchangeable};
constexpr api_outcome server_deleted[] = {
  {204, "It is no longer called"}, no_server, unchangeable};
constexpr api_outcome server_moved[] = {{204, "The new order is in force"},
                                        {400, "The position is invalid"},
                                        no_server,
                                        unchangeable};
constexpr api_outcome hooks_listed[] = {
  {200, "The hooks", object(hook_fields).many()}, no_server};

constexpr api_call hook_route(api_method method, std::string_view path,
                              std::string_view summary, api_patient answer,
                              std::span<const api_outcome> outcomes,
                              const api_field* body = nullptr) {
  return {.method = method,
          .path = path,
          .summary = summary,
          .access =
            method == api_method::get ? api_access::read : api_access::change,
          .answer = answer,
          .outcomes = outcomes,
          .body = body};
}

constexpr api_call calls[] = {
  hook_route(api_method::get, "/exhooks", "List the hook servers",
             &list_hook_servers, servers_listed),
  in_pool(api_pool::probes,
          hook_route(api_method::post, "/exhooks", "Create a hook server",
                     &store_hook_server<false>, server_created,
                     &hook_definition)),
  hook_route(api_method::get, "/exhooks/{name}", "Show a hook server",
             &show_hook_server, server_shown),
  in_pool(api_pool::probes, hook_route(api_method::put, "/exhooks/{name}",
                                       "Replace the settings of a hook server",
                                       &store_hook_server<true>,
                                       server_replaced, &hook_definition)),
  hook_route(api_method::del, "/exhooks/{name}", "Delete a hook server",
             &delete_hook_server, server_deleted),
  hook_route(api_method::get, "/exhooks/{name}/hooks",
             "List the hooks of a hook server", &list_hooks, hooks_listed),
  hook_route(api_method::post, "/exhooks/{name}/move", "Move a hook server",
             &move_hook_server, server_moved, &position_body),
};

} // namespace hook_routes
} // namespace

std::span<const api_call> hook_calls() { return hook_routes::calls; }

} // namespace troupe::admin
