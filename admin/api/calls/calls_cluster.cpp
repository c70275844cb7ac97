// The nodes of a cluster: who belongs to it, comes and goes.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/cluster_fields.hpp"
#include "admin/operations/cluster/cluster_nodes.hpp"
#include "server/broker.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <thread>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace cluster_routes {

api_result show_cluster(api_server& api, const api_request& request) {
  const auto names = node_names(api);
  json::object made{{"name", "troupe"},
                    {"self", api.node().options().name},
                    {"nodes", json::array(names.begin(), names.end())}};
  if (auto said = api.run(request, ops::cluster_status{}))
    made["status"] = std::move(*said);
  return json::value(std::move(made));
}

api_result show_topology(api_server& api, const api_request&) {
  json::array all;
  for (const auto& name : node_names(api))
    all.push_back(
      json::object{{"core_node", name}, {"replicant_nodes", json::array{}}});
  return json::value(std::move(all));
}

/// As in EMQX, a change that the cluster refuses is a bad request.
api_result from_change(operation_result&& result) {
  if (!result && result.error().kind == base::error_kind::conflict)
    return api_result::failure(400, "BAD_REQUEST", result.error().message);
  return to_api(std::move(result));
}

std::uint64_t next_number(server::broker& of) {
  std::uint64_t highest = 0;
  if (const auto now = of.cluster().view())
    for (const auto& x : now->nodes)
      highest = std::max(highest, static_cast<std::uint64_t>(x.number));
  return highest + 1;
}

api_result invite_node(api_server& api, const api_request& request) {
  const auto& name = request.parameter("node");
  auto address = request.parameter("address");
  if (const auto at = name.rfind('@'); address.empty() && at != name.npos) {
    const auto port = api.on_control(
      [](server::broker& of) { return of.settings().cluster.bind.port; });
    address = name.substr(at + 1) + ':' + std::to_string(port);
  }
  if (address.empty())
    return api_result::failure(400, "BAD_REQUEST",
                               "the parameter address is missing; give the "
                               "HOST:PORT at which other nodes reach the node");
  const auto number = request.number("number", api.on_control(next_number));
  return from_change(
    api.run(request, ops::join_node{static_cast<std::uint32_t>(number), name,
                                    address, request.parameter("site")}));
}

api_result remove_node(api_server& api, const api_request& request) {
  using namespace std::chrono_literals;
  const auto& name = request.parameter("node");
  if (std::ranges::count(node_names(api), name) == 0)
    return api_result::failure(404, "NOT_FOUND",
                               "there is no node " + server::printable(name)
                                 + "; GET /cluster lists all nodes");
  // This node would end before it could tell that it has left.
  const auto until = std::chrono::steady_clock::now()
                     + (name == api.node().options().name ? 0s : 20s);
  for (;; std::this_thread::sleep_for(250ms)) {
    auto said = from_change(api.run(request, ops::remove_node{name}));
    // The cluster forgets an edge node that has left, and cannot confirm it.
    if (said.status == 400 && std::ranges::count(node_names(api), name) == 0)
      return api_result::nothing();
    if (said.status != 200)
      return said;
    if (said.body->at("done").as_bool())
      return api_result::nothing();
    if (std::chrono::steady_clock::now() >= until)
      return {202, std::move(said.body)};
  }
}

constexpr api_field disk_fields[] = {
  text("state", "The state of the disk")
    .one_of("ok|slow|stalled|full|failed")
    .must(),
  boolean("suspended", "Whether the node's replicas are suspended").must(),
  integer("write_latency_us", "How long a write takes").must(),
  integer("free_bytes", "The free space").must(),
  text("directory", "The setting node.data_dir").must(),
};
constexpr api_field member_details[] = {
  integer("number", "The number of the node").must(),
  text("address", "Its cluster address").must(),
  boolean("here", "Whether it is the node that answers").must(),
  integer("starts", "How often it has started; 0 if it was never met").must(),
  text("version", "Its version of Troupe").must(),
  text("since", "When it started").or_null().must(),
  integer("uptime", "The seconds since it started").or_null().must(),
  object("disk", "Its disk; null while it is down", disk_fields)
    .or_null()
    .must(),
  cluster_schema::clock_ahead,
  object("links", "The channels to it from the node that answers",
         cluster_schema::link_fields),
  text("hears", "The other nodes whose reports reach it").many().must(),
};
constexpr auto member_fields =
  cluster_schema::joined(cluster_schema::node_fields, member_details);
constexpr api_field replica_fields[] = {
  text("node", "The node that has the replica").or_null().must(),
  boolean("up", "Whether that node is running").must(),
  boolean("voter", "Whether the replica votes").must(),
  boolean("follows", "Whether it leads, or follows the leader").must(),
  integer("applied", "The index of the last entry that it has applied").must(),
  integer("behind", "The entries that it lags behind the leader").must(),
  integer("late_ms", "The time that it lags behind the leader").must(),
};
constexpr api_field shard_details[] = {
  integer("term", "Its Raft term").must(),
  integer("applied", "The index of the leader's last applied entry").must(),
  boolean("majority", "Whether most voters follow the leader").must(),
  object("replicas", "Its replicas", replica_fields).many().must(),
};
constexpr auto shard_fields =
  cluster_schema::joined(cluster_schema::shard_fields, shard_details);
constexpr api_field problem_fields[] = {
  text("name", "The name of the problem").must(),
  text("message", "What is wrong, and what to do").must(),
};
constexpr api_field status_fields[] = {
  text("cluster", "The setting cluster.name").must(),
  integer("cluster_version", "The active cluster version").must(),
  text("node", "The node that answers").or_null().must(),
  text("summary", "The state as a sentence").must(),
  object("problems", "The current problems", problem_fields).many().must(),
  object("nodes", "All members", member_fields).many().must(),
  object("shards", "All shards", shard_fields).many().must(),
  object("placement", "The placement of replicas",
         cluster_schema::summary_fields)
    .must(),
  cluster_schema::warnings,
  cluster_schema::leader_zones,
  cluster_schema::zones,
};
constexpr api_field cluster_fields[] = {
  text("name", "The name of the cluster"),
  text("self", "The node that answers").must(),
  text("nodes", "The names of all nodes").many().must(),
  object("status", "The members, shards and problems; a single node has none",
         status_fields),
};
constexpr api_field topology_fields[] = {
  text("core_node", "The name of the node").must(),
  any("replicant_nodes", "Empty: all nodes are alike").many().must(),
};
constexpr api_field change_fields[] = {
  boolean("done", "Whether the change is complete").must(),
  text("text", "The next step").must(),
};
constexpr api_field invitation[] = {
  text("address",
       "The HOST:PORT at which other nodes reach the node. For a node "
       "NAME@HOST, the default is that host with this node's port"),
  integer(
    "number",
    "The node's number in its cluster.nodes; the next free one by default")
    .in(1, 4'095),
  text("site", "The node's cluster.site, if it has one"),
};

constexpr api_outcome shown[] = {{200, "The cluster", object(cluster_fields)}};
constexpr api_outcome topology[] = {
  {200, "All nodes", object(topology_fields).many()}};
constexpr api_outcome invited[] = {
  {200, "The node may join, and then receives replicas", object(change_fields)},
  {400, "The cluster refuses, and says why"}};
constexpr api_outcome removed[] = {
  {202, "The node is still draining or leaving", object(change_fields)},
  {204, "The node has left the cluster"},
  {400, "The cluster refuses, and says why"},
  {404, "There is no such node"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/cluster",
   .summary = "Show the cluster",
   .access = api_access::read,
   .answer = &show_cluster,
   .outcomes = shown,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/cluster/topology",
   .summary = "List the nodes with their roles",
   .access = api_access::read,
   .answer = &show_topology,
   .outcomes = topology,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/cluster/{node}/invite",
   .summary = "Let a new node join",
   .access = api_access::change,
   .answer = &invite_node,
   .parameters = invitation,
   .outcomes = invited,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/cluster/{node}/force_leave",
   .summary = "Remove a node permanently, whether it runs or is lost",
   .access = api_access::change,
   .answer = &remove_node,
   .outcomes = removed,
   .strictness = api_strictness::lenient},
};

} // namespace cluster_routes
} // namespace

std::span<const api_call> cluster_calls() { return cluster_routes::calls; }

} // namespace troupe::admin
