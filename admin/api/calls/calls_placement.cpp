// The placement of replicas on the nodes of a cluster.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/replica_placement.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin {

namespace {
namespace placement_routes {

api_result show_placement(api_server& api, const api_request& request) {
  return to_api(api.run(request, ops::show_placement{}));
}

api_result set_replicas(api_server& api, const api_request& request) {
  const auto replicas = static_cast<std::uint32_t>(
    server::number_in(request.body.as_object(), "replicas"));
  return to_api(api.run(request, ops::set_replicas{replicas}));
}

constexpr api_field move_fields[] = {
  integer("shard", "The number of the shard").must(),
  text("from", "The nodes that give up their replica").many().must(),
  text("to", "The node that receives a replica").or_null().must(),
  integer("bytes", "The bytes of the snapshot that it has received").must(),
};
constexpr api_field warning_fields[] = {
  text("name", "too_few_nodes, zone_missing, one_zone or zone_majority:ZONE")
    .must(),
  text("message", "What is wrong, and what to do").must(),
};
constexpr api_field node_fields[] = {
  text("node", "The name of the node").must(),
  boolean("up", "Whether the node is running").must(),
  text("role", "An edge node has no replicas").one_of("storage|edge").must(),
  text("zone", "Its cluster.zone, which may be empty").must(),
  boolean("leaving", "Whether it is being removed").must(),
  integer("replicas", "The number of shards that are placed on it").must(),
  integer("leaders", "The number of shards that it leads").must(),
  integer("cpu_percent", "The CPU use of its process; 100 is one core")
    .or_null()
    .must(),
};
constexpr api_field shard_fields[] = {
  integer("shard", "The number of the shard").must(),
  text("leader", "The node that leads it").or_null().must(),
  text("placed_on", "The nodes that have its replicas once it has moved")
    .many()
    .must(),
};
constexpr api_field placement_fields[] = {
  integer("replicas", "The replicas of each shard; 0 means all storing nodes")
    .must(),
  boolean("settled", "Whether no move is in progress or due").must(),
  text("text", "The state as a sentence").must(),
  object("moves", "The moves in progress", move_fields).many().must(),
  object("warnings", "The weaknesses of this placement", warning_fields)
    .many()
    .must(),
  object("nodes", "All members", node_fields).many().must(),
  object("shards", "All shards", shard_fields).many().must(),
};
constexpr api_field request_fields[] = {
  integer("replicas", "3, 5 or 7, or 0 to give every storing node every shard")
    .in(0, 4'095)
    .must(),
};
constexpr api_field request_body = object(request_fields);
constexpr api_field reply_fields[] = {
  integer("replicas", "The number that is in force now").must(),
  text("text", "What happens next").must(),
};

constexpr api_outcome shown[] = {
  {200, "The placement", object(placement_fields)},
  {409, "This is a single node"}};
constexpr api_outcome changed[] = {
  {200, "The moves begin", object(reply_fields)},
  {400, "The number is not 0, 3, 5 or 7"},
  {409, "There are too few storing nodes, the upgrade is not finalized, or "
        "this is a single node"},
  {503, "This node does not reach a majority"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/cluster/placement",
   .summary = "Show the nodes of each shard, and the replicas that are moving",
   .access = api_access::read,
   .answer = &show_placement,
   .outcomes = shown},
  {.method = api_method::put,
   .path = "/cluster/replicas",
   .summary = "Set the number of replicas of each shard",
   .access = api_access::change,
   .answer = &set_replicas,
   .outcomes = changed,
   .body = &request_body},
};

} // namespace placement_routes
} // namespace

std::span<const api_call> placement_calls() { return placement_routes::calls; }

} // namespace troupe::admin
