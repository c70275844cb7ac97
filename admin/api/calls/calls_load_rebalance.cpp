// Drain and rebalance under the paths and names of EMQX, which calls a drain an
// evacuation.

#include "actors/node.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/cluster/drain.hpp"
#include "admin/operations/errors.hpp"
#include "config/text.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace load_rebalance_routes {

// ---- status ----------------------------------------------------------------

bool is_enabled(const json::object& status) {
  return status.at("active").as_bool()
         || server::text_in(status, "state") == "drained";
}

bool is_evacuation(const json::object& status) {
  return server::text_in(status, "process") == "drain";
}

const char* emqx_state(const std::string& state) {
  if (state == "waiting")
    return "wait_health_check";
  if (state == "moving")
    return "evicting_conns";
  return state == "finishing" ? "evicting_sessions" : "prohibiting";
}

/// A session moves with its connection, so both have the same statistics.
json::object emqx_status(const json::object& status) {
  const auto clients = server::number_in(status, "clients");
  const auto initial = server::number_in(status, "initial_clients");
  const auto remaining = server::number_in(status, "remaining");
  const auto goal =
    is_evacuation(status) ? 0 : clients - std::min(clients, remaining);
  return {{"state", emqx_state(server::text_in(status, "state"))},
          {"connection_eviction_rate", status.at("rate")},
          {"session_eviction_rate", status.at("rate")},
          {"connection_goal", goal},
          {"session_goal", goal},
          {"stats", json::object{{"initial_connected", initial},
                                 {"current_connected", clients},
                                 {"initial_sessions", initial},
                                 {"current_sessions", clients}}}};
}

api_result show_status(api_server& api, const api_request& request) {
  const json::value disabled = json::object{{"status", "disabled"}};
  if (!api.node().shared().clustered())
    return disabled;
  const auto reply = api.run(request, ops::show_drain{});
  if (!reply)
    return to_api(reply.error());
  const auto& status = reply->as_object();
  if (!is_enabled(status))
    return disabled;
  auto shown = emqx_status(status);
  shown["status"] = "enabled";
  shown["process"] = is_evacuation(status) ? "evacuation" : "rebalance";
  return json::value(std::move(shown));
}

api_result show_global_status(api_server& api, const api_request& request) {
  json::array nodes;
  if (api.node().shared().clustered()) {
    const auto reply = api.run(request, ops::list_drains{});
    if (!reply)
      return to_api(reply.error());
    nodes = reply->at("nodes").as_array();
  }
  json::array donors;
  json::array recipients;
  for (const auto& node : nodes)
    (is_enabled(node.as_object()) ? donors : recipients)
      .push_back(node.at("node"));
  json::array evacuations;
  json::array rebalances;
  for (const auto& node : nodes) {
    const auto& status = node.as_object();
    if (!is_enabled(status))
      continue;
    auto shown = emqx_status(status);
    shown["node"] = status.at("node");
    if (is_evacuation(status)) {
      shown["session_recipients"] = recipients;
      evacuations.emplace_back(std::move(shown));
    } else if (rebalances.empty()) { // The first donor stands for the process.
      shown["coordinator_node"] = status.at("node");
      shown["donors"] = donors;
      shown["recipients"] = recipients;
      rebalances.emplace_back(std::move(shown));
    }
  }
  return json::value(json::object{{"evacuations", std::move(evacuations)},
                                  {"rebalances", std::move(rebalances)},
                                  {"purges", json::array{}}});
}

void check_availability(api_server& api, api_request&&, const http_reply& to) {
  const auto& node = api.node().shared();
  const auto alarms = api.node().alarms().active();
  const bool is_stalled =
    std::any_of(alarms.begin(), alarms.end(), [](const auto& alarm) {
      return alarm.name == "site_switch_stalled";
    });
  if (node.drain.unready.load())
    to(to_http(api_result::failure(503, "NODE_EVACUATING",
                                   "the node is draining or rebalancing")));
  else if (node.drain.standby.load())
    to(to_http(api_result::failure(503, "SERVICE_UNAVAILABLE",
                                   "this node is in the standby site")));
  else if (node.cut_off.load() || node.no_more_questions.load()
           || node.superseded.load() || is_stalled)
    to(to_http(api_result::failure(
      503, "SERVICE_UNAVAILABLE", "the node accepts no clients; see /status")));
  else
    to(to_http(api_result{json::value(json::object{})}));
}

// ---- start and stop --------------------------------------------------------

/// Runs the operation on the node in the path. As in EMQX, a refusal is a bad
/// request, and success is an empty object.
api_result change(api_server& api, const api_request& request,
                  const operation& what) {
  const auto& name = request.parameter("node");
  if (std::ranges::count(node_names(api), name) == 0)
    return api_result::failure(404, "NOT_FOUND",
                               "there is no node " + server::printable(name)
                                 + "; GET /cluster lists all nodes");
  const auto reply = api.run_on(name, request, what);
  if (reply)
    return json::value(json::object{});
  if (reply.error().kind == base::error_kind::conflict)
    return api_result::failure(400, "BAD_REQUEST", reply.error().message);
  return to_api(reply.error());
}

/// Reads the fields that an evacuation and a rebalance have in common.
template <class Op>
base::result<Op> read_options(const json::object& body) {
  Op options;
  if (body.contains("conn_evict_rate"))
    options.rate =
      static_cast<std::uint32_t>(server::number_in(body, "conn_evict_rate"));
  if (const auto* wait = body.if_contains("wait_health_check")) {
    const auto written = server::text_in(body, "wait_health_check");
    const auto time =
      config::read_duration(wait->is_number() ? written + 's' : written);
    if (!time || time->count() > ops::drain_wait_max_ms)
      return ops::invalid("wait_health_check must be a number of seconds or a "
                          "duration such as \"10s\", of at most 10 minutes");
    options.wait_ms = static_cast<std::uint32_t>(time->count());
  }
  return options;
}

json::object body_of(const api_request& request) {
  return request.body.is_object() ? request.body.get_object() : json::object{};
}

api_result start_evacuation(api_server& api, const api_request& request) {
  const auto body = body_of(request);
  auto options = read_options<ops::drain_node>(body);
  if (!options)
    return to_api(options.error());
  options->name = request.parameter("node");
  options->server_reference = server::text_in(body, "redirect_to");
  return change(api, request, *options);
}

api_result stop_evacuation(api_server& api, const api_request& request) {
  return change(api, request, ops::cancel_drain{request.parameter("node")});
}

api_result start_rebalance(api_server& api, const api_request& request) {
  const auto body = body_of(request);
  auto options = read_options<ops::rebalance_clients>(body);
  if (!options)
    return to_api(options.error());
  if (const auto* given = body.if_contains("rel_conn_threshold")) {
    const auto factor = given->to_number<double>();
    if (factor <= 1 || factor > 1'000)
      return to_api(ops::invalid(
        "rel_conn_threshold must be greater than 1 and at most 1000"));
    options->threshold_percent =
      static_cast<std::uint32_t>(std::lround(factor * 100));
  }
  if (body.contains("abs_conn_threshold"))
    options->excess_min = server::number_in(body, "abs_conn_threshold");
  if (const auto* names = body.if_contains("nodes"))
    for (const auto& name : names->as_array())
      options->nodes.push_back(json::value_to<std::string>(name));
  if (body.contains("nodes") && options->nodes.empty())
    return to_api(ops::invalid(
      "nodes is empty; name the nodes, or leave it out to rebalance all"));
  return change(api, request, *options);
}

api_result stop_rebalance(api_server& api, const api_request& request) {
  return change(api, request, ops::cancel_rebalance{});
}

// ---- declarations ----------------------------------------------------------

constexpr std::string_view unused =
  "Accepted and ignored, because any node can resume a session";
constexpr api_field wait_field =
  any("wait_health_check", "The wait for load balancers, in seconds or as a "
                           "duration; cluster.drain_wait by default");
constexpr api_field rate_field =
  integer("conn_evict_rate",
          "Clients per second and node; cluster.drain_rate by default")
    .in(1, ops::drain_rate_max);

constexpr api_field evacuation_fields[] = {
  wait_field,
  rate_field,
  text("redirect_to", "The Server Reference for MQTT 5.0 clients")
    .in(0, ops::server_reference_max),
  integer("sess_evict_rate", unused),
  any("wait_takeover", unused),
  text("migrate_to", unused).many(),
};
constexpr api_field evacuation_body = object(evacuation_fields);
constexpr api_field rebalance_fields[] = {
  wait_field,
  rate_field,
  number("rel_conn_threshold", "A node gives clients away if it has more than "
                               "this multiple of the mean; 1.1 by default"),
  integer("abs_conn_threshold", "A node gives clients away only if it has at "
                                "least this many more than the mean")
    .in(1, 1'000'000'000),
  text("nodes", "The nodes that take part; all by default").many(),
  integer("sess_evict_rate", unused),
  integer("abs_sess_threshold", unused),
  number("rel_sess_threshold", unused),
  any("wait_takeover", unused),
};
constexpr api_field rebalance_body = object(rebalance_fields);

constexpr api_field status_fields[] = {
  text("status", "Whether the node is draining, drained or rebalancing")
    .one_of("enabled|disabled")
    .must(),
  text("process", "The kind of process").one_of("evacuation|rebalance"),
  text("state", "How far the process is")
    .one_of("wait_health_check|evicting_conns|evicting_sessions|prohibiting"),
  integer("connection_eviction_rate", "Clients per second"),
  integer("session_eviction_rate", "The same as connection_eviction_rate"),
  integer("connection_goal", "The number of clients that are to stay"),
  integer("session_goal", "The same as connection_goal"),
  any("stats", "The initial and current numbers of clients and sessions"),
};
constexpr api_field global_fields[] = {
  any("evacuations", "The status of the node that is draining or drained")
    .many()
    .must(),
  any("rebalances", "The status of the rebalance, with donors and recipients")
    .many()
    .must(),
  any("purges", "Always empty").many().must(),
};

constexpr api_outcome local_status[] = {
  {200, "The status of this node", object(status_fields)}};
constexpr api_outcome global_status[] = {
  {200, "The status of the cluster", object(global_fields)}};
constexpr api_outcome availability[] = {
  {200, "The node accepts clients", any({}, "An empty object")},
  {503, "The node is draining, drained or rebalancing, or has no quorum"}};
constexpr api_outcome changed[] = {
  {200, "The request was accepted", any({}, "An empty object")},
  {400, "The request was refused; the message says why"},
  {404, "There is no such node"},
  {503, "A node or the quorum does not answer"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/load_rebalance/status",
   .summary = "Show this node's drain or rebalance, in the format of EMQX",
   .access = api_access::read,
   .answer = &show_status,
   .outcomes = local_status},
  {.method = api_method::get,
   .path = "/load_rebalance/global_status",
   .summary = "Show all drains and rebalances, in the format of EMQX",
   .access = api_access::read,
   .answer = &show_global_status,
   .outcomes = global_status},
  {.method = api_method::get,
   .path = "/load_rebalance/availability_check",
   .summary = "Tell a load balancer whether to send new clients to this node",
   .access = api_access::anybody,
   .answer = &check_availability,
   .outcomes = availability},
  {.method = api_method::post,
   .path = "/load_rebalance/{node}/start",
   .summary = "Start a rebalance, which this node plans",
   .access = api_access::change,
   .answer = &start_rebalance,
   .outcomes = changed,
   .body = &rebalance_body},
  {.method = api_method::post,
   .path = "/load_rebalance/{node}/stop",
   .summary = "Cancel the rebalance on all nodes",
   .access = api_access::change,
   .answer = &stop_rebalance,
   .outcomes = changed},
  {.method = api_method::post,
   .path = "/load_rebalance/{node}/evacuation/start",
   .summary = "Start the drain of a node",
   .access = api_access::change,
   .answer = &start_evacuation,
   .outcomes = changed,
   .body = &evacuation_body},
  {.method = api_method::post,
   .path = "/load_rebalance/{node}/evacuation/stop",
   .summary = "Cancel the drain of a node",
   .access = api_access::change,
   .answer = &stop_evacuation,
   .outcomes = changed},
};

} // namespace load_rebalance_routes
} // namespace

std::span<const api_call> load_rebalance_calls() {
  return load_rebalance_routes::calls;
}

} // namespace troupe::admin
