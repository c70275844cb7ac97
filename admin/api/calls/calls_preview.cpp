// How much a destructive action would affect.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/previews.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace preview_routes {

api_result preview(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  const auto* with = body.if_contains("arguments");
  return to_api(
    api.run(request, ops::preview_command{server::text_in(body, "command"),
                                          with != nullptr && with->is_object()
                                            ? boost::json::serialize(*with)
                                            : "{}",
                                          true, request.who.tenant}));
}

constexpr api_field request_fields[] = {
  text("command", "A command that has --dry-run, such as retained clean")
    .must(),
  map("arguments", "Its arguments by name, such as filter")};
constexpr api_field request_body = object(request_fields);
constexpr api_field count_fields[] = {
  text("kind", "What is counted, such as retained_messages").must(),
  integer("count", "The number in the whole cluster").must(),
  text("precision", "Whether the number is exact, an estimate or a bound")
    .one_of("exact|about|at_least|at_most")
    .must()};
constexpr api_field reply_fields[] = {
  object("affected", "What the command would affect", count_fields)
    .many()
    .must(),
  text("tenants", "The tenants that are known to be affected").many().must(),
  boolean("other_tenants_possible", "Whether others may be affected").must(),
  missing_nodes_field};
constexpr api_outcome outcomes[] = {
  {200, "The counts; nothing was changed", object(reply_fields)},
  {404, "The object of the command does not exist"},
  {409, "The command would be refused"}};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/preview",
   .summary = "Count what a destructive command would affect",
   .access = api_access::change,
   .answer = &preview,
   .outcomes = outcomes,
   .body = &request_body,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lists,
   .audit = api_auditing::none}};

} // namespace preview_routes
} // namespace

std::span<const api_call> preview_calls() { return preview_routes::calls; }

} // namespace troupe::admin
