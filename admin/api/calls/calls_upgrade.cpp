// The cluster version, and the verification of replicas.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/cluster/upgrade.hpp"
#include "admin/operations/cluster/verification.hpp"

namespace troupe::admin {

namespace {
namespace upgrade_routes {

api_result finalize(api_server& api, const api_request& request) {
  auto reply = api.run(request, ops::finalize_upgrade{});
  if (!reply)
    return to_api(reply.error());
  const unsigned status = reply->at("done").as_bool() ? 200 : 202;
  return {status, std::move(*reply)};
}

api_result start_verification(api_server& api, const api_request& request) {
  return as_accepted(api.run(request, ops::start_verification{}));
}

constexpr api_field node_fields[] = {
  text("node", "The name of the node").must(),
  boolean("answered", "Whether it answered; if not, the other keys are missing")
    .must(),
  text("program", "The release that it runs"),
  integer("min_version", "The lowest cluster version that it can run"),
  integer("max_version", "The highest cluster version that it offers"),
  integer("data_version", "The cluster version that a program must support to "
                          "open its data"),
};
constexpr api_field version_fields[] = {
  integer("version", "The cluster version that every shard has logged").must(),
  integer("target", "The version that finalizing leads to").must(),
  text("state", "With ready, the upgrade can be finalized. With blocked, a "
                "node is old or does not answer")
    .one_of("current|blocked|ready|finalizing")
    .must(),
  boolean("can_roll_back", "Whether an upgrade is open, and nodes can still "
                           "return to the previous program")
    .must(),
  text("text", "The state and the next step, in words").must(),
  object("nodes", "All members", node_fields).many().must(),
};
constexpr api_field finalize_fields[] = {
  boolean("done", "Whether every shard has logged the version").must(),
  integer("version", "The cluster version now").must(),
  text("text", "The state and the next step, in words").must(),
};
constexpr api_field running_fields[] = {
  text("node", "The node that compares the checksums").must(),
  integer("shards_done", "The shards that it has compared").must(),
  integer("shards", "The number of shards").must(),
};
constexpr api_field finding_fields[] = {
  text("kind", "The nodes differ from the majority, differ without a "
               "majority, or gave no checksum")
    .one_of("differs|undecided|incomplete")
    .must(),
  integer("shards", "The affected shards").many().must(),
  text("nodes", "The affected nodes").many().must(),
  text("families", "The kinds of rows that differ").many().must(),
};
constexpr api_field result_fields[] = {
  text("node", "The node that compared the checksums").must(),
  text("finished_at", "When it finished, in RFC 3339").must(),
  integer("shards", "The number of shards").must(),
  text("result", "With incomplete, some replicas were not compared")
    .one_of("equal|differs|incomplete")
    .must(),
  text("text", "The result and the next step, in words").must(),
  object("findings", "The shards that are not known to be equal",
         finding_fields)
    .many()
    .must(),
};
constexpr api_field verification_fields[] = {
  object("running", "The verification in progress", running_fields)
    .or_null()
    .must(),
  object("last", "The last one that finished", result_fields).or_null().must(),
  text("error", "Why the last one on the node that answers has no result")
    .or_null()
    .must(),
};

constexpr api_outcome version_shown[] = {
  {200, "The versions", object(version_fields)}};
constexpr api_outcome finalized[] = {
  {200, "The cluster has the newest version", object(finalize_fields)},
  {202, "Not every shard has logged it yet", object(finalize_fields)},
  {409, "A node is old or does not answer, or this is a single node"},
  {503, "There is no majority, or a node failed meanwhile"}};
constexpr api_outcome verification_shown[] = {
  {200, "The progress and the last result", object(verification_fields)}};
constexpr api_outcome verification_started[] = {
  {202, "The verification has started", object(verification_fields)},
  {409, "This is a single node"},
  {503, "This node does not reach a majority"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/cluster/version",
   .summary = "Show the cluster version and the state of an upgrade",
   .access = api_access::read,
   .answer = &run_plain<ops::show_version>,
   .outcomes = version_shown,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/cluster/finalize",
   .summary = "Finalize an upgrade, which cannot be undone",
   .access = api_access::change,
   .answer = &finalize,
   .outcomes = finalized,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/cluster/verify",
   .summary = "Show whether the replicas of each shard are equal",
   .access = api_access::read,
   .answer = &run_plain<ops::show_verification>,
   .outcomes = verification_shown,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/cluster/verify",
   .summary = "Compare checksums of the replicas of each shard",
   .access = api_access::change,
   .answer = &start_verification,
   .outcomes = verification_started,
   .strictness = api_strictness::lenient},
};

} // namespace upgrade_routes
} // namespace

std::span<const api_call> upgrade_calls() { return upgrade_routes::calls; }

} // namespace troupe::admin
