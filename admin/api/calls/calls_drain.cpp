// Draining a node, and rebalancing the clients of a cluster.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/cluster/drain.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>

namespace troupe::admin {

namespace {
namespace drain_routes {

template <class Op>
Op with_options(const api_request& request) {
  Op options;
  if (const auto* body = request.body.if_object()) {
    if (body->contains("rate"))
      options.rate =
        static_cast<std::uint32_t>(server::number_in(*body, "rate"));
    options.server_reference = server::text_in(*body, "server_reference");
  }
  return options;
}

template <class Op>
api_result run_for_node(api_server& api, const api_request& request, Op what) {
  what.name = request.parameter("node");
  if (std::ranges::count(node_names(api), what.name) == 0)
    return api_result::failure(404, "NOT_FOUND",
                               "there is no node "
                                 + server::printable(what.name)
                                 + "; GET /cluster lists all nodes");
  return to_api(api.run(request, std::move(what)));
}

api_result show_drain(api_server& api, const api_request& request) {
  return run_for_node(api, request, ops::show_drain{});
}

api_result start_drain(api_server& api, const api_request& request) {
  return run_for_node(api, request, with_options<ops::drain_node>(request));
}

api_result cancel_drain(api_server& api, const api_request& request) {
  return run_for_node(api, request, ops::cancel_drain{});
}

api_result start_rebalance(api_server& api, const api_request& request) {
  return to_api(
    api.run(request, with_options<ops::rebalance_clients>(request)));
}

constexpr api_field option_fields[] = {
  integer("rate", "Clients per second and node; cluster.drain_rate by default")
    .in(1, ops::drain_rate_max),
  text("server_reference", "Where MQTT 5.0 clients are told to connect")
    .in(0, ops::server_reference_max),
};
constexpr api_field options_body = object(option_fields);

constexpr api_field status_fields[] = {
  text("node", "The name of the node").must(),
  text("role", "The node's cluster.role").one_of("storage|edge").must(),
  text("process", "drain or rebalance: the last one since the node started")
    .or_null()
    .must(),
  text("state", "How far the process is")
    .one_of("idle|waiting|moving|finishing|drained|rebalanced|cancelled")
    .must(),
  boolean("active", "Whether the process is in progress").must(),
  boolean("starting", "Whether the node is checking a request to start one")
    .must(),
  boolean("serving", "Whether the node has a quorum and a usable disk").must(),
  integer("clients", "The clients that are connected now").must(),
  integer("initial_clients", "The clients at the start of the process").must(),
  integer("moved", "The clients that were disconnected").must(),
  integer("remaining", "The clients that still have to move").must(),
  integer("percent", "The progress, from 0 to 100").must(),
  integer("rate", "The requested rate, in clients per second").must(),
  integer("current_rate", "The rate now; overload of other nodes lowers it")
    .must(),
  number("seconds", "How long the process has taken").must(),
  text("server_reference", "Where clients are told to connect").must(),
  integer("will_hold_seconds", "How long Wills are held back").must(),
  integer("leaders", "The number of shards that the node leads").must(),
  boolean("overloaded", "Whether the node is overloaded").must(),
  boolean("removing", "Whether the node leaves the cluster after its drain")
    .must(),
  boolean("awaits_stop", "Whether `troupe ctl cluster drain --until-safe` "
                         "runs on the node"),
  boolean("refilling",
          "Whether the node does not vote yet in one of its shards"),
  boolean("safe_to_stop", "Whether the node is drained, and every shard keeps "
                          "a majority without it that the edge nodes reach")
    .must(),
  text("restart_problems",
       "Why the node could not start again, as of the last request to drain it")
    .many(),
  text("text", "The state as a sentence").must(),
};
constexpr api_field all_fields[] = {
  object("nodes", "The nodes that answered", status_fields).many().must(),
  text("unreachable", "The nodes that did not answer").many().must(),
  boolean("active", "Whether any node is moving clients").must(),
  text("text", "The state as a sentence").must(),
};

constexpr api_outcome of_node[] = {
  {200, "The status of the node", object(status_fields)},
  {404, "There is no such node"},
  {409, "The state of the cluster does not allow this; the message says why"},
  {503, "A node or the quorum does not answer"}};
constexpr api_outcome of_all[] = {
  {200, "The status of all nodes", object(all_fields)},
  {409, "The state of the cluster does not allow this; the message says why"},
  {503, "A node or the quorum does not answer"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/cluster/drain",
   .summary = "Show the progress of drains and rebalances on all nodes",
   .access = api_access::read,
   .answer = &run_plain<ops::list_drains>,
   .outcomes = of_all,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/cluster/{node}/drain",
   .summary = "Show a node's drain, and whether the node can be stopped",
   .access = api_access::read,
   .answer = &show_drain,
   .outcomes = of_node,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/cluster/{node}/drain",
   .summary = "Move all clients and leadership away from a node",
   .access = api_access::change,
   .answer = &start_drain,
   .outcomes = of_node,
   .body = &options_body,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/cluster/{node}/drain",
   .summary = "Cancel a drain, so that the node accepts clients again",
   .access = api_access::change,
   .answer = &cancel_drain,
   .outcomes = of_node,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/cluster/rebalance",
   .summary = "Move clients away from nodes with over 1.1 times the mean",
   .access = api_access::change,
   .answer = &start_rebalance,
   .outcomes = of_all,
   .body = &options_body,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/cluster/rebalance",
   .summary = "Cancel a rebalance",
   .access = api_access::change,
   .answer = &run_plain<ops::cancel_rebalance>,
   .outcomes = of_all},
};

} // namespace drain_routes
} // namespace

std::span<const api_call> drain_calls() { return drain_routes::calls; }

} // namespace troupe::admin
