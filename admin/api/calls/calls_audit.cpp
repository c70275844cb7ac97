// Searches and verifies the audit log.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/audit/audit.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace audit_routes {

constexpr std::string_view kinds =
  "change|login|login_failed|unauthorized|forbidden|consume|tenant_change|"
  "command|publish|failed";

constexpr api_field entry_fields[] = {
  text("id", "Identifies the entry in the cluster").must(),
  text("kind", "What sort of request it was").one_of(kinds).must(),
  text("at", "The time of the request").must(),
  text(
    "who",
    "The API key, the dashboard user, the device, or the user of the machine")
    .must(),
  text("namespace", "The caller's tenant"),
  text("from", "The client's address").must(),
  text("method", "The HTTP method, ctl or MQTT").must(),
  text("path", "The path of the request, or the command").must(),
  any("before", "The object before a change").or_null(),
  any("after", "The object after a change, or the submitted values if the "
               "change has failed")
    .or_null(),
  map("query", "The parameters of a change that are not in its path"),
  text("detail", "The topic, or the reason for a refusal"),
  text("device", "The client ID that a command was for"),
  text("devices", "The client IDs that a bulk change names").many(),
  text("topics", "The topics of a bulk request, if it has several").many(),
  text("receipt", "The id of a command's receipt"),
  integer("status", "The HTTP status of the answer").must(),
  integer("count", "The number of requests that were merged into this entry. "
                   "Fields in which they differ are *")
    .must(),
  text("node", "The node that got the request").must(),
  text("chain", "The chain that stores the entry; missing until it is stored"),
  integer("sequence", "The number of the entry in its chain"),
  text("previous", "The hash of the entry before it in its chain"),
  text("hash", "The SHA-256 of the entry"),
};
constexpr api_field parameters[] = {
  page_parameter,
  limit_parameter,
  text("kind", "Only entries of these kinds").one_of(kinds).many(),
  text("who", "Only callers whose name contains this text"),
  text("device", "Only entries about this device or client ID"),
  text("namespace", "Only the callers of this tenant"),
  text("from", "Only this client address"),
  text("method", "Only this HTTP method, or ctl"),
  text("path", "Only paths and commands that contain this text"),
  integer("status", "Only this HTTP status").in(100, 599),
  text("node", "Only requests to this node"),
  text("since", "Only entries from this time on, in RFC 3339 or such as 7d"),
  text("until", "Only entries up to this time, written like since"),
  text("cursor", "The meta.cursor of the previous page, in place of page"),
};

constexpr api_field chain_fields[] = {
  text("name", "The sort of its entries, after the tenant and a slash").must(),
  integer("entries", "The number of stored entries").must(),
  integer("bytes", "Their size, with the indexes").must(),
  integer("max_bytes", "The size at which the oldest ones are removed").must(),
  text("oldest_at", "The time of the oldest entry"),
  integer("sequence", "The number of the last entry").must(),
  text("hash", "The hash of the last entry").must(),
};
constexpr api_field chains_field =
  object("chains", "The parts of the log", chain_fields).many().must();
constexpr api_field status_fields[] = {
  text("retention", "How long entries are kept").must(),
  text("max_size", "The limit of each administrative chain").must(),
  text("frequent_size", "The quota of each other chain").must(),
  integer("waiting", "This node's entries that are not stored yet").must(),
  integer("dropped", "The entries that this node could not keep waiting")
    .must(),
  integer("cached", "The entries that this node can list without shard 0")
    .must(),
  chains_field,
};
constexpr api_field verified_fields[] = {
  integer("entries", "The number of entries that were checked").must(),
  chains_field,
};
constexpr api_field verify_parameters[] = {text(
  "anchor",
  "Hashes of earlier entries that the log must have, separated by commas")};

std::optional<std::string> if_given(const api_request& request,
                                    std::string_view name) {
  if (!request.has(name))
    return std::nullopt;
  return request.parameter(name);
}

api_result list_entries(api_server& api, const api_request& request) {
  ops::list_audit wanted{.who = request.parameter("who"),
                         .device = request.parameter("device"),
                         .tenant = request.parameter("namespace"),
                         .path = request.parameter("path"),
                         .address = request.parameter("from"),
                         .method = request.parameter("method"),
                         .on_node = request.parameter("node"),
                         .status = request.number("status", 0),
                         .since = if_given(request, "since"),
                         .until = if_given(request, "until"),
                         .cursor = request.parameter("cursor"),
                         .page = static_cast<std::uint32_t>(request.page()),
                         .limit = static_cast<std::uint32_t>(request.limit())};
  for (const auto& name : request.all("kind"))
    wanted.kinds += name + ',';
  return to_api(api.run(request, std::move(wanted)));
}

api_result verify_chains(api_server& api, const api_request& request) {
  return to_api(
    api.run(request, ops::verify_audit{if_given(request, "anchor")}));
}

constexpr api_outcome sizes[] = {
  {200, "The limits and the chains.", object(status_fields)}};
constexpr api_outcome verdicts[] = {
  {200, "All entries are unchanged.", object(verified_fields)},
  {400, "An anchor is not a hash."},
  {409, "The log was altered, or an anchor is missing."}};
constexpr api_outcome page[] = {
  {200, "The entries of all nodes, the newest first", page_of(entry_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/audit",
   .summary =
     "Search changes, commands, logins, refused requests and consumption",
   .access = api_access::audit,
   .answer = &list_entries,
   .parameters = parameters,
   .outcomes = page,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/audit/status",
   .summary = "Show the limits and the size of the audit log",
   .access = api_access::audit,
   .answer = &run_plain<ops::show_audit_status>,
   .outcomes = sizes},
  {.method = api_method::get,
   .path = "/audit/verify",
   .summary = "Check that no entry of the audit log was changed or removed",
   .access = api_access::audit,
   .answer = &verify_chains,
   .parameters = verify_parameters,
   .outcomes = verdicts,
   .pool = api_pool::exports},
};

} // namespace audit_routes
} // namespace

std::span<const api_call> audit_calls() { return audit_routes::calls; }

} // namespace troupe::admin
