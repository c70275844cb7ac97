// The number of shards, and the placement of their replicas on the nodes.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/cluster_fields.hpp"
#include "admin/operations/cluster/replica_placement.hpp"
#include "admin/operations/cluster/shard_split.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin {

namespace {
namespace placement_routes {

api_result set_replicas(api_server& api, const api_request& request) {
  const auto replicas = static_cast<std::uint32_t>(
    server::number_in(request.body.as_object(), "replicas"));
  return to_api(api.run(request, ops::set_replicas{replicas}));
}

api_result set_leader_zones(api_server& api, const api_request& request) {
  const auto zones = server::text_in(request.body.as_object(), "zones");
  return to_api(api.run(request, ops::set_leader_zones{zones}));
}

/// The route has checked the types of the fields.
template <class Op>
Op read_split(const api_request& request) {
  Op split;
  field_codec::decode_fields(request.body.as_object(), split);
  return split;
}

api_result preview_split(api_server& api, const api_request& request) {
  return to_api(api.run(request, read_split<ops::preview_split>(request)));
}

api_result split_shard(api_server& api, const api_request& request) {
  if (request.body.at("confirm") != true)
    return api_result::failure(400, "BAD_REQUEST",
                               "confirm has to be true; POST /cluster/split/"
                               "preview shows what a split changes");
  return as_accepted(api.run(request, read_split<ops::split_shard>(request)));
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
constexpr api_field split_keys =
  text("topic_keys", "The patterns of the topic keys").many().must();
constexpr api_field split_fields[] = {
  text("state", "A split is first waiting for the nodes, and then dividing "
                "the data. With fixed, the data began with several shards")
    .one_of("unsplit|waiting|dividing|split|fixed")
    .must(),
  integer("shards", "The number of shards, once a running split has ended")
    .must(),
  split_keys,
  text("waiting_for", "The nodes that are not ready yet").many().must(),
  text("text", "The state as a sentence").must(),
};
constexpr api_field split_affected_fields[] = {
  integer("sessions", "Connected and offline sessions").must(),
  integer("retained_messages", "Retained messages").must(),
  integer("delayed_messages", "Delayed messages").must(),
  integer("devices", "Registered devices").must(),
  integer("streams", "Streams").must(),
  integer("groups", "Stored shared groups").must(),
  integer("actions", "The actions of all rules").must(),
};
constexpr api_field split_preview_fields[] = {
  integer("shards", "The number of shards afterwards").must(),
  split_keys,
  integer("needed_bytes", "The disk space that a node needs at most").must(),
  integer("pause_seconds", "An estimate of the pause of acknowledgements")
    .must(),
  object("affected", "What the split moves or changes", split_affected_fields)
    .must(),
  text("changes", "What else is different afterwards").many().must(),
  text("loses_order", "The messages that can arrive out of order afterwards")
    .many()
    .must(),
  text("text", "What happens").must(),
};
constexpr api_field split_preview_request[] = {
  integer("shards", "The number of shards").in(2, 256).must(),
  text("topic_keys", "Patterns such as cmd/+; without any, the present keys "
                     "stay")
    .many()
    .at_most(32),
};
constexpr api_field split_confirmation[] = {
  boolean("confirm", "It has to be true").must()};
constexpr auto split_request =
  cluster_schema::joined(split_preview_request, split_confirmation);
constexpr api_field split_preview_body = object(split_preview_request);
constexpr api_field split_body = object(split_request);

constexpr api_outcome split_refused{
  409, "There are several shards, a node is missing or lacks disk space, "
       "replicas are moving, an action has parked records, or a member of a "
       "hashing group hangs"};
constexpr api_outcome split_shown[] = {
  {200, "The shards and topic keys", object(split_fields)}};
constexpr api_outcome split_previewed[] = {
  {200, "The shard can be split", object(split_preview_fields)},
  {400, "A topic key is not valid"},
  split_refused,
  {503, "The shard has not answered in time"}};
constexpr api_outcome split_begun[] = {
  {202, "The split has begun", object(split_fields)},
  {400, "A topic key is not valid, or the split is not confirmed"},
  split_refused,
  {503, "No majority has confirmed it in time; it may still begin"}};
constexpr api_outcome shown[] = {
  {200, "The placement", object(placement_fields)},
  {409, "This is a single node"}};
constexpr api_outcome changed[] = {
  {200, "The moves begin", object(reply_fields)},
  {400, "The number is not 0, 3, 5 or 7"},
  {409, "There are too few storing nodes, or this is a single node"},
  {503, "This node does not reach a majority"}};
constexpr api_outcome ranked[] = {
  {200, "Leadership begins to move", object(zones_reply_fields)},
  {400, "A zone is empty, listed twice, or has no storing node"},
  {409, "This is a single node"},
  {503, "This node does not reach a majority"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/cluster/placement",
   .summary = "Show the nodes of each shard, and the replicas that are moving",
   .access = api_access::read,
   .answer = &run_plain<ops::show_placement>,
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
  {.method = api_method::get,
   .path = "/cluster/split",
   .summary = "Show the number of shards, and the progress of a split",
   .access = api_access::read,
   .answer = &run_plain<ops::show_split>,
   .outcomes = split_shown},
  {.method = api_method::post,
   .path = "/cluster/split/preview",
   .summary = "Check a split, and show its pause and what it changes",
   .access = api_access::change,
   .answer = &preview_split,
   .outcomes = split_previewed,
   .body = &split_preview_body,
   .audit = api_auditing::none},
  {.method = api_method::post,
   .path = "/cluster/split",
   .summary = "Split the only shard into several, which cannot be undone",
   .access = api_access::change,
   .answer = &split_shard,
   .outcomes = split_begun,
   .body = &split_body},
};

} // namespace placement_routes
} // namespace

std::span<const api_call> placement_calls() { return placement_routes::calls; }

} // namespace troupe::admin
