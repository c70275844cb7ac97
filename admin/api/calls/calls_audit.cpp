// Lists the audit log.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/audit_log.hpp"
#include "base/time_text.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace audit_routes {

constexpr std::string_view kinds =
  "change|login|login_failed|unauthorized|forbidden|consume|tenant_change";

constexpr api_field entry_fields[] = {
  text("id", "Identifies the entry in the cluster").must(),
  text("kind", "What sort of request it was").one_of(kinds).must(),
  text("at", "The time of the request").must(),
  text("who", "The API key, the dashboard user, or the user of the machine")
    .must(),
  text("namespace", "The caller's tenant, with the kind tenant_change"),
  text("from", "The client's address").must(),
  text("method", "The HTTP method, or ctl").must(),
  text("path", "The path of the request, or the command").must(),
  any("before", "The object before a change").or_null(),
  any("after", "The object after a change").or_null(),
  text("detail", "The topic that was read, or the reason for a refusal"),
  integer("status", "The HTTP status of the answer").must(),
  integer("count", "The number of requests that were merged into this entry. "
                   "Fields in which they differ are *")
    .must(),
  text("node", "The node that got the request").must(),
};
constexpr api_field parameters[] = {
  page_parameter,
  limit_parameter,
  text("kind", "Only entries of these kinds").one_of(kinds).many(),
  text("who", "Only callers whose name contains this text"),
  text("from", "Only this client address"),
  text("method", "Only this HTTP method, or ctl"),
  text("path", "Only paths and commands that contain this text"),
  integer("status", "Only this HTTP status").in(100, 599),
  text("node", "Only requests to this node"),
  text("since", "Only entries from this time on, in RFC 3339"),
  text("until", "Only entries up to this time, in RFC 3339"),
};

base::result<audit_filter> filter_of(const api_request& request) {
  audit_filter filter{.who = request.parameter("who"),
                      .path = request.parameter("path"),
                      .from = request.parameter("from"),
                      .method = request.parameter("method"),
                      .node = request.parameter("node"),
                      .status = request.number("status", 0)};
  for (const auto& name : request.all("kind"))
    if (const auto kind = audit_kind_from(name))
      filter.kinds.push_back(*kind);
  for (const std::string name : {"since", "until"}) {
    if (!request.has(name))
      continue;
    const auto time_ms = base::read_time(request.parameter(name));
    if (!time_ms)
      return base::error{base::error_kind::invalid,
                         name
                           + " has to be a time such as 2027-07-01T12:00:00Z; "
                             "write a + as %2B"};
    (name == "since" ? filter.since_ms : filter.until_ms) = *time_ms;
  }
  return filter;
}

api_result list_entries(api_server& api, const api_request& request) {
  const auto filter = filter_of(request);
  if (!filter)
    return to_api(filter.error());
  const auto skip = (request.page() - 1) * request.limit();
  auto found = api.audit().find(*filter, skip, request.limit());
  const bool has_next = skip + found.lines.size() < found.count;
  json::array rows;
  for (const auto& line : found.lines)
    rows.push_back(parse_audit_line(line));
  return api_page(std::move(rows), request, found.count, has_next);
}

constexpr api_outcome page[] = {
  {200, "The entries of all nodes, the newest first", page_of(entry_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/audit",
   .summary = "List changes, logins, refused requests and consumption",
   .access = api_access::change,
   .answer = &list_entries,
   .parameters = parameters,
   .outcomes = page,
   .strictness = api_strictness::lenient},
};

} // namespace audit_routes
} // namespace

std::span<const api_call> audit_calls() { return audit_routes::calls; }

} // namespace troupe::admin
