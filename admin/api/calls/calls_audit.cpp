// Who changed what.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/node_reports.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace audit_routes {

constexpr api_field change_fields[] = {
  text("at", "When").must(),
  text("who", "Key, user, or user of the machine").must(),
  text("from", "Where from").must(),
  text("method", "Of HTTP, or ctl").must(),
  text("path", "Of the call, or the command").must(),
  any("before", "What was there").or_null(),
  any("after", "What is there now").or_null(),
  integer("status", "Of the answer").must(),
  text("node", "That was asked"),
};
constexpr api_field parameters[] = {page_parameter, limit_parameter};

api_result list_changes(api_server& api, const api_request& request) {
  const auto most = request.page() * request.limit() + 1;
  auto all =
    ask_all(api, request, ops::node_report{ops::report_kind::audit, most});
  std::stable_sort(all.rows.begin(), all.rows.end(),
                   [](const json::value& a, const json::value& b) {
                     return server::text_in(a.as_object(), "at")
                            > server::text_in(b.as_object(), "at");
                   });
  return page_of_all(std::move(all), request);
}

constexpr api_outcome page[] = {
  {200, "The newest first", page_of(change_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/audit",
   .summary = "List changes that were made over this API and by troupe ctl",
   .access = api_access::change,
   .answer = &list_changes,
   .parameters = parameters,
   .outcomes = page},
};

} // namespace audit_routes
} // namespace

std::span<const api_call> audit_calls() { return audit_routes::calls; }

} // namespace troupe::admin
