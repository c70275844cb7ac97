// The standby site: its recovery point, the switchover and the promotion.

#include "actors/node.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/cluster/sites.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin {

namespace {
namespace site_routes {

api_result switch_site(api_server& api, const api_request& request) {
  const auto site = server::text_in(request.body.as_object(), "site");
  if (const auto* force = request.body.as_object().if_contains("force");
      force != nullptr && force->is_bool() && force->get_bool())
    return as_accepted(api.run(request, ops::force_site_switch{site}));
  return as_accepted(api.run(request, ops::switch_site{site}));
}

api_result cancel_switch(api_server& api, const api_request& request) {
  return as_accepted(api.run(request, ops::cancel_site_switch{}));
}

api_result promote_site(api_server& api, const api_request& request) {
  const auto& here = api.node().options().name;
  if (server::text_in(request.body.as_object(), "node") != here)
    return api_result::failure(409, "CONFLICT",
                               "the request has reached node " + here
                                 + "; send it to the node that it names");
  const auto* accepts = request.body.at("accept_loss").if_bool();
  if (accepts == nullptr || !*accepts)
    return api_result::failure(
      400, "BAD_REQUEST",
      "accept_loss has to be true; GET shows what a promotion can lose");
  const auto will_hold = server::text_in(request.body.as_object(), "will_hold");
  return as_accepted(api.run(request, ops::promote_site{will_hold}));
}

constexpr api_field lag_field =
  integer("lag_ms", "The age of the recovery point; null if none is known")
    .or_null()
    .must();
constexpr api_field point_field =
  text("recovery_point",
       "A promotion keeps everything that was acknowledged before this time")
    .or_null()
    .must();
constexpr api_field node_fields[] = {
  text("node", "The name of the node").must(),
  text("site", "Its site").or_null().must(),
  text("role", "A standby node copies every shard, and a spare one none")
    .one_of("active|standby|spare|edge")
    .must(),
  boolean("up", "Whether the answering node hears it").must(),
  lag_field,
  point_field,
};
constexpr api_field switch_fields[] = {
  text("to", "The site that is to become active").must(),
  text("phase", "A cancelled switchover is returning")
    .one_of("preparing|moving|returning")
    .must(),
  integer("shards_moved", "The shards that vote in that site alone").must(),
  integer("shards_stalled", "The shards that have lost their majority").must(),
  integer("shards", "All shards").must(),
};
constexpr api_field status_fields[] = {
  text("node", "The node that answers").must(),
  text("site", "Its site").or_null().must(),
  text("active_site", "Null in a cluster without sites").or_null().must(),
  text("standby_site", "Null if there is none").or_null().must(),
  lag_field,
  point_field,
  integer("lag_max_ms", "The setting cluster.standby_max_lag").must(),
  object("switch", "The switchover in progress", switch_fields)
    .or_null()
    .must(),
  object("nodes", "The nodes of both sites", node_fields).many().must(),
  text("text", "A summary").must(),
};
constexpr api_field check_fields[] = {
  text("site", "The standby site").must(),
  boolean("ready", "Whether there are no problems").must(),
  text("problems", "The findings that refuse a switchover").many().must(),
  text("warnings", "The other findings").many().must(),
  text("text", "A summary").must(),
};
constexpr api_field promotion_fields[] = {
  text("node", "The node that answers, and that is promoted").must(),
  text("site", "Its site").must(),
  text("recovery_point", "What was acknowledged later can be lost").must(),
  integer("age_ms", "The age of the recovery point").must(),
  text("rejoining", "The nodes that set their data aside and rejoin")
    .many()
    .must(),
  text("lost", "The nodes that leave the cluster").many().must(),
  text("not_compared", "The silent nodes that may have a newer copy")
    .many()
    .must(),
  boolean("abandons_switch", "Whether a switchover is in progress").must(),
  boolean("accepted", "Whether the node restarts to be promoted").must(),
  text("text", "A summary").must(),
};

constexpr api_field switch_request[] = {
  text("site", "The site that is to become active").in(1, 64).must(),
  boolean("force", "Switch although the sites differ or a connector fails"),
};
constexpr api_field switch_body = object(switch_request);
constexpr api_field promotion_request[] = {
  text("node", "The node that gets this request, so that a load balancer "
               "cannot choose one with an older recovery point")
    .must(),
  boolean("accept_loss", "It has to be true").must(),
  text("will_hold",
       "How long Wills wait for their clients to return; 10m by default"),
};
constexpr api_field promotion_body = object(promotion_request);

constexpr api_outcome shown[] = {{200, "The sites", object(status_fields)},
                                 {409, "This is a single node"}};
constexpr api_outcome examined[] = {{200, "The findings", object(check_fields)},
                                    {409, "There is no standby site"}};
constexpr api_outcome switched[] = {
  {202, "The switchover has begun", object(status_fields)},
  {404, "There is no such site"},
  {409, "The site is active or fails its check, another switchover is in "
        "progress, or this is a single node"},
  {503, "This node does not reach a majority"}};
constexpr api_outcome cancelled[] = {
  {202, "The shards move back", object(status_fields)},
  {409, "No switchover is in progress"},
  {503, "This node does not reach a majority, or shards cannot move back"}};
constexpr api_outcome previewed[] = {
  {200, "The node can be promoted", object(promotion_fields)},
  {409,
   "The active site is reachable, or this node lacks the newest full copy"}};
constexpr api_outcome promoted[] = {
  {202, "The node restarts in a few seconds", object(promotion_fields)},
  {400, "The loss is not accepted, or will_hold is not 0s to 12h"},
  {409,
   "The active site is reachable, this node lacks the newest full copy, or the "
   "request names another node"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/sites",
   .summary = "Show the active site and the standby site's recovery point",
   .access = api_access::read,
   .answer = &run_plain<ops::show_sites>,
   .outcomes = shown},
  {.method = api_method::post,
   .path = "/sites/check",
   .summary = "Compare the sites, and try the connectors from the standby site",
   .access = api_access::change,
   .answer = &run_plain<ops::check_site>,
   .outcomes = examined,
   .pool = api_pool::probes},
  {.method = api_method::post,
   .path = "/sites/switch",
   .summary = "Make the standby site active without losing anything",
   .access = api_access::change,
   .answer = &switch_site,
   .outcomes = switched,
   .body = &switch_body},
  {.method = api_method::del,
   .path = "/sites/switch",
   .summary = "Cancel the switchover",
   .access = api_access::change,
   .answer = &cancel_switch,
   .outcomes = cancelled},
  {.method = api_method::get,
   .path = "/sites/promotion",
   .summary = "Preview the promotion of the node that answers",
   .access = api_access::read,
   .answer = &run_plain<ops::preview_promotion>,
   .outcomes = previewed},
  {.method = api_method::post,
   .path = "/sites/promotion",
   .summary = "Promote the node that answers, after the active site is lost",
   .access = api_access::change,
   .answer = &promote_site,
   .outcomes = promoted,
   .body = &promotion_body},
};

} // namespace site_routes
} // namespace

std::span<const api_call> site_calls() { return site_routes::calls; }

} // namespace troupe::admin
