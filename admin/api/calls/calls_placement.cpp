// The placement of replicas on the nodes of a cluster.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/cluster_fields.hpp"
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

api_result set_leader_zones(api_server& api, const api_request& request) {
  const auto zones = server::text_in(request.body.as_object(), "zones");
  return to_api(api.run(request, ops::set_leader_zones{zones}));
}

constexpr api_field detail_fields[] = {
  cluster_schema::warnings,
  cluster_schema::leader_zones,
  cluster_schema::zones,
  object("nodes", "All members", cluster_schema::node_fields).many().must(),
  object("shards", "All shards", cluster_schema::shard_fields).many().must(),
};
constexpr auto placement_fields =
  cluster_schema::joined(cluster_schema::summary_fields, detail_fields);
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
constexpr api_field zones_request_fields[] = {
  text("zones", "Such as A,B;C: commas join equal zones, and a semicolon "
                "begins a lower rank. An empty text makes all zones equal")
    .in(0, 4'096)
    .must(),
};
constexpr api_field zones_request_body = object(zones_request_fields);
constexpr api_field zones_reply_fields[] = {
  cluster_schema::leader_zones,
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
constexpr api_outcome ranked[] = {
  {200, "Leadership begins to move", object(zones_reply_fields)},
  {400, "A zone is empty, listed twice, or has no storing node"},
  {409, "The upgrade is not finalized, or this is a single node"},
  {503, "This node does not reach a majority"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/cluster/placement",
   .summary = "Show the nodes of each shard, and the replicas that are moving",
   .access = api_access::read,
   .answer = &show_placement,
   .outcomes = shown,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/cluster/replicas",
   .summary = "Set the number of replicas of each shard",
   .access = api_access::change,
   .answer = &set_replicas,
   .outcomes = changed,
   .body = &request_body,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/cluster/leader_zones",
   .summary = "Set the zones in which shards are led",
   .access = api_access::change,
   .answer = &set_leader_zones,
   .outcomes = ranked,
   .body = &zones_request_body},
};

} // namespace placement_routes
} // namespace

std::span<const api_call> placement_calls() { return placement_routes::calls; }

} // namespace troupe::admin
