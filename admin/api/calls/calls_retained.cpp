// Retained messages.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/tenant_topics.hpp"
#include "admin/operations/messages/messages.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace retained_routes {

constexpr api_field message_fields[] = {
  text("payload", "The payload in Base64").must(),
  text("topic", "Topic name").must(),
  integer("qos", "The QoS that it was published with"),
  text("publish_at", "When it was published"),
  integer("payload_size", "Bytes"),
  integer("expires_in", "Seconds").or_null(),
  text("msgid", "Always empty; present for compatibility with EMQX"),
  text("from_clientid", "Always empty, because it is not stored"),
  text("from_username", "Always empty, because it is not stored"),
};
/// Without the payload, which lists leave out.
constexpr auto row_fields = std::span{message_fields}.subspan(1);
constexpr api_field parameters[] = {
  page_parameter, limit_parameter,
  text("topic", "Only topics that this filter matches"),
  text("cursor",
       "Continues after the page that returned this meta.cursor. Unlike "
       "a high page number, it costs no more than the first page")};

/// What programs written for EMQX look for.
void complete(json::object& x) {
  x["msgid"] = "";
  x["from_clientid"] = "";
  x["from_username"] = "";
}

api_result list_messages(api_server& api, const api_request& request) {
  if (request.has("cursor") && request.page() != 1)
    return api_result::failure(
      400, "BAD_REQUEST", "cursor and page exclude each other; leave out page");
  auto filter = request.parameter("topic");
  // `NAME/#` would also match the head office's topic `NAME`.
  if (!request.who.tenant.empty() && (filter.empty() || filter == "#"))
    filter = "+/#";
  auto found = api.run(
    request, ops::list_retained{.filter = mounted_topic(request.who, filter),
                                .limit = request.limit(),
                                .skip = (request.page() - 1) * request.limit(),
                                .cursor = request.parameter("cursor")});
  if (!found)
    return to_api(found.error());
  auto& rows = found->at("data").as_array();
  unmount_topics(request.who, rows);
  for (auto& row : rows)
    complete(row.as_object());
  const auto& meta = found->at("meta").as_object();
  const auto count =
    meta.contains("count")
      ? std::optional<std::size_t>{server::number_in(meta, "count")}
      : std::nullopt;
  auto page =
    api_page(std::move(rows), request, count, meta.at("hasnext").as_bool());
  if (const auto* cursor = meta.if_contains("cursor"))
    page.at("meta").as_object()["cursor"] = *cursor;
  return page;
}

api_result show_message(api_server& api, const api_request& request) {
  auto message = api.run(request, ops::show_retained{mounted_topic(
                                    request.who, request.parameter("topic"))});
  if (message) {
    unmount_topic(request.who, *message);
    complete(message->as_object());
  }
  return to_api(std::move(message));
}

/// The audit log gets the filter and the number of messages.
api_result delete_matching(api_server& api, const api_request& request,
                           const std::string& filter, bool needs_any) {
  const auto done =
    api.run(request, ops::clean_retained{filter, request.who.tenant});
  if (done && needs_any && server::number_in(done->as_object(), "deleted") == 0)
    return api_result::failure(404, "NOT_FOUND",
                               "the filter matches no retained message");
  auto result = no_content(done);
  if (done)
    result.audited_before = *done;
  return result;
}

api_result delete_message(api_server& api, const api_request& request) {
  const auto& topic = request.parameter("topic");
  if (protocol::has_wildcard(topic))
    return delete_matching(api, request, topic, true);
  return no_content(
    api.run(request, ops::delete_retained{mounted_topic(request.who, topic)}));
}

api_result delete_messages(api_server& api, const api_request& request) {
  return delete_matching(api, request, "#", false);
}

constexpr api_outcome none_left[] = {
  {204, "The messages were deleted, except those of topics that begin with $"}};
constexpr api_outcome page[] = {
  {200, "Retained messages without payloads", page_of(row_fields)}};
constexpr api_outcome one[] = {{200, "The message", object(message_fields)},
                               {404, "The topic has no retained message"}};
constexpr api_outcome deleted[] = {{204, "The messages were deleted"},
                                   {404, "No retained message matches"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/mqtt/retainer/messages",
   .summary = "List retained messages",
   .access = api_access::read,
   .answer = &list_messages,
   .parameters = parameters,
   .outcomes = page,
   .tenants = api_tenancy::by_topic,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/mqtt/retainer/messages",
   .summary = "Delete all retained messages",
   .access = api_access::change,
   .answer = &delete_messages,
   .outcomes = none_left,
   .tenants = api_tenancy::by_topic},
  {.method = api_method::get,
   .path = "/mqtt/retainer/message/{topic}",
   .summary = "Show the retained message of a topic",
   .access = api_access::payloads,
   .answer = &show_message,
   .outcomes = one,
   .tenants = api_tenancy::by_topic,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/mqtt/retainer/message/{topic}",
   .summary = "Delete the retained messages of a topic or topic filter",
   .access = api_access::change,
   .answer = &delete_message,
   .outcomes = deleted,
   .tenants = api_tenancy::by_topic,
   .strictness = api_strictness::lenient},
};

} // namespace retained_routes
} // namespace

std::span<const api_call> retained_calls() { return retained_routes::calls; }

} // namespace troupe::admin
