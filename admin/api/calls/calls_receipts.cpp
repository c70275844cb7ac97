// The receipts of messages that were published with `receipt_for`.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/access/key_bindings.hpp"
#include "admin/operations/messages/receipts.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace receipt_routes {

constexpr std::string_view states = "waiting|acknowledged|expired|discarded";

constexpr api_field receipt_fields[] = {
  text("id", "The id with which the message was accepted").must(),
  text("clientid", "The client that has to acknowledge the message").must(),
  text("topic", "The topic of the message; empty if it is hidden").must(),
  boolean("hidden", "Present if the head office has sent the message to a "
                    "device of the caller's tenant, which sees only its state"),
  text("state", "Only acknowledged proves that the client has the message")
    .one_of(states)
    .must(),
  text("reason", "Why the message has expired or was discarded"),
  text("created_at", "When the message was accepted").must(),
  text("finished_at", "When the receipt got its state, unless it is waiting"),
  text("namespace", "The tenant that has published the message"),
  text("sender", "The key or user that has published the message"),
};
constexpr api_field list_parameters[] = {
  text("clientid", "The client, or the name of the device").must(),
  text("state", "Only receipts in this state; a page may then be short "
                "although meta.cursor leads to more")
    .one_of(states),
  text("cursor", "The meta.cursor of the previous page"), limit_parameter};

api_result show(api_server& api, const api_request& request) {
  const auto& id = request.parameter("id");
  auto found = api.run(request, ops::show_receipt{id, request.who.tenant});
  if (found && found->as_object().contains("hidden")
      && !request.bound_topics.empty())
    return to_api(ops::no_such_receipt(id));
  if (found
      && !key_bindings{request.bound_topics}.allows_topic(
        server::text_in(found->as_object(), "topic")))
    return to_api(ops::no_such_receipt(id));
  return to_api(std::move(found));
}

api_result list(api_server& api, const api_request& request) {
  return to_api(api.run(
    request, ops::list_receipts{request.parameter("clientid"),
                                request.who.tenant, request.parameter("state"),
                                request.parameter("cursor"), request.limit()}));
}

constexpr api_outcome shown[] = {
  {200, "The receipt.", object(receipt_fields)},
  {400, "The id is not that of a message."},
  {404, "The message has no receipt, the retention has passed, or the "
        "receipt is outside the caller's tenant or topics."}};
constexpr api_outcome listed[] = {
  {200, "The receipts, the newest first.", page_of(receipt_fields)},
  {400, "The client ID or the cursor is invalid."}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/receipts",
   .summary = "List the receipts of a client",
   .access = api_access::read,
   .answer = &list,
   .parameters = list_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner,
   .scope = route_scope::devices},
  {.method = api_method::get,
   .path = "/receipts/{id}",
   .summary = "Show whether a client has acknowledged a message",
   .access = api_access::publish,
   .answer = &show,
   .outcomes = shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .target = api_target::stored_topic},
};

} // namespace receipt_routes
} // namespace

std::span<const api_call> receipt_calls() { return receipt_routes::calls; }

} // namespace troupe::admin
