// Streams, which keep the messages of a filter for a time.

#include "actors/node.hpp"
#include "actors/streams/stream_budget.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/registry_input.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/messages/streams.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace stored_stream_routes {

/// Sets `retention` and `max_bytes` of an operation, and runs it.
template <class Op>
operation_result run_with_limits(api_server& api, const api_request& request,
                                 Op what) {
  const auto& body = request.body.as_object();
  if (registry_input::given_flag(body, "is_lastvalue").value_or(false))
    return ops::invalid("is_lastvalue has to be false; retained messages keep "
                        "the last value of each topic");
  what.retention = registry_input::given_text(body, "data_retention_period");
  if (const auto* limits = body.if_contains("limits"))
    what.max_bytes = registry_input::given_text(limits->as_object(),
                                                "max_shard_message_bytes");
  return api.run(request, std::move(what));
}

api_result list(api_server& api, const api_request& request,
                const std::string& tenant) {
  auto rows = api.run(request, ops::list_streams{tenant});
  if (!rows)
    return to_api(rows.error());
  auto page = api_page(std::move(rows->as_array()), request);
  if (!request.who.tenant.empty()
      && ops::head_office_streams_cover(api.node().shared(), tenant))
    page.at("meta").as_object()["hidden"] = true;
  return api_result{200U, std::move(page)};
}

api_result create(api_server& api, const api_request& request,
                  const std::string& tenant) {
  const auto& body = request.body.as_object();
  return to_api(
    run_with_limits(api, request,
                    ops::create_stream{server::text_in(body, "name"), tenant,
                                       server::text_in(body, "topic_filter")}));
}

api_result show(api_server& api, const api_request& request,
                const std::string& tenant) {
  return to_api(
    api.run(request, ops::show_stream{request.parameter("name"), tenant}));
}

api_result change(api_server& api, const api_request& request,
                  const std::string& tenant) {
  return to_api(run_with_limits(
    api, request,
    ops::change_stream{
      request.parameter("name"), tenant,
      registry_input::given_text(request.body.as_object(), "topic_filter")}));
}

api_result remove(api_server& api, const api_request& request,
                  const std::string& tenant) {
  return no_content(
    api.run(request, ops::delete_stream{request.parameter("name"), tenant}));
}

api_result replay(api_server& api, const api_request& request,
                  const std::string& tenant) {
  auto result = to_api(api.run(
    request,
    ops::read_stream{request.parameter("name"), tenant,
                     request.parameter("from"), request.parameter("to"),
                     request.parameter("topic"), request.parameter("clientid"),
                     request.parameter("cursor"), request.limit()}));
  result.charge = [budget =
                     api.node().shared().stream_memory](std::size_t bytes) {
    auto charge = std::make_shared<actors::stream_charge>(
      std::make_shared<actors::stream_account>(budget));
    charge->set(bytes);
    return charge;
  };
  return result;
}

constexpr api_field owner_parameter =
  text("namespace", "The stream's tenant; by default the caller's");
constexpr api_field owner_parameters[] = {owner_parameter};
constexpr api_field list_parameters[] = {
  text("namespace", "Lists only the streams of this tenant"), page_parameter,
  limit_parameter};
constexpr api_field replay_parameters[] = {
  owner_parameter,
  text("from", "The earliest time: RFC 3339, a duration ago such as 1h, or "
               "Unix seconds, milliseconds or microseconds; by default the "
               "oldest message"),
  text("to", "Only messages before this time"),
  text("topic", "Only the messages of this topic or filter"),
  text("clientid", "Only the messages that this client has published"),
  text("cursor", "meta.cursor of the last response. It takes the place of "
                 "from; repeat the other parameters"),
  limit_parameter};

constexpr api_field limit_fields[] = {
  text("max_shard_message_bytes",
       "The stream's size in each shard, beyond which its oldest messages are "
       "removed. At least 1MB; by default infinity, so that only a low disk or "
       "the tenant's share cuts the stream"),
  text("max_shard_message_count", "Accepted for EMQX's programs")
    .one_of("infinity")};
constexpr api_field retention_field =
  text("data_retention_period",
       "How long messages are kept, from 1s to 3650d; 7d by default");
constexpr api_field limits_field =
  object("limits", "The limits of the stream", limit_fields);
constexpr api_field last_value_field =
  boolean("is_lastvalue", "Accepted for EMQX's programs; has to be false");
constexpr api_field new_stream_fields[] = {
  text("name", "1 to 64 letters, digits, '.', '_' or '-'").must(),
  text("topic_filter", "The QoS 1 and 2 messages of this filter are kept")
    .must(),
  retention_field, limits_field, last_value_field};
constexpr api_field new_stream = object(new_stream_fields);
constexpr api_field change_fields[] = {
  text("topic_filter", "Has to be the stream's present filter"),
  retention_field, limits_field, last_value_field};
constexpr api_field stream_change = object(change_fields);

constexpr api_field shown_limit_fields[] = {
  text("max_shard_message_bytes", "The stream's greatest size in each shard")
    .must()};
constexpr api_field stream_fields[] = {
  text("name", "The name, as in $stream/NAME").must(),
  text("namespace", "The tenant; empty for the head office").must(),
  text("topic_filter", "The filter, without the tenant's prefix").must(),
  text("data_retention_period", "How long messages are kept").must(),
  object("limits", "The limits of the stream", shown_limit_fields).must(),
  integer("messages", "The number of stored messages").must(),
  integer("bytes", "Their size, including the indexes").must(),
  integer("max_bytes",
          "The limit in all the stream's shards together; 0 without a limit")
    .must(),
  text("oldest_at", "The time of the oldest message").must().or_null(),
  text("newest_at", "The time of the newest message").must().or_null()};

constexpr api_field message_fields[] = {
  text("at", "When the stream stored the message").must(),
  integer("ts", "The same time in Unix microseconds").must(),
  text("topic", "The topic, without the tenant's prefix").must(),
  text("clientid", "The publisher; empty if it is not known").must(),
  integer("qos", "The QoS with which it was published").must(),
  text("payload", "The payload, encoded as payload_encoding says").must(),
  text("payload_encoding", "plain for UTF-8 text, and otherwise base64").must(),
  map("user_properties", "The publisher's user properties, if there are any")};
constexpr api_field meta_fields[] = {
  text("cursor", "Continues behind these messages, also with later ones")
    .must(),
  boolean("hasnext", "Whether more messages may be stored already. A page can "
                     "be short or empty although it is true")
    .must(),
  boolean("gap", "Whether retention has removed messages after from or the "
                 "cursor, which may have been among those asked for")
    .must()};
constexpr api_field page_fields[] = {
  object("data", "The messages, the oldest first", message_fields)
    .many()
    .must(),
  object("meta", "Where to continue", meta_fields).must()};

constexpr api_outcome no_stream{404, "The stream or its tenant does not exist"};
constexpr api_outcome no_owner{404, "The tenant does not exist"};
constexpr api_outcome listed[] = {
  {200,
   "The streams, by tenant and name. A tenant gets meta.hidden if a stream of "
   "the head office keeps any of its topics",
   page_of(stream_fields)},
  no_owner};
constexpr api_outcome made[] = {
  {200, "Every shard keeps the stream's messages from now on",
   object(stream_fields)},
  {400, "A field is invalid, the name is taken, or the limit exceeds the room "
        "that is left for streams"},
  no_owner,
  {409, "The node has no storage, or a stream without a limit needs the "
        "upgrade to be finalized"}};
constexpr api_outcome described[] = {{200, "The stream", object(stream_fields)},
                                     no_stream};
constexpr api_outcome changed[] = {
  {200, "The changed stream", object(stream_fields)},
  {400, "A field is invalid, or the limit exceeds the room that is left for "
        "streams"},
  no_stream,
  {409, "A stream without a limit needs the upgrade to be finalized"}};
constexpr api_outcome deleted[] = {
  {204, "The stream and its messages are gone, and its MQTT readers are "
        "disconnected"},
  no_stream};
constexpr api_outcome replayed[] = {
  {200, "A page of messages", object(page_fields)},
  {400, "A time, the filter or the cursor is invalid"},
  no_stream};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/streams",
   .summary = "List the streams",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<list>,
   .parameters = list_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/streams",
   .summary = "Create a stream, which keeps the messages of a filter",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<create>,
   .parameters = owner_parameters,
   .outcomes = made,
   .body = &new_stream,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/stream/{name}",
   .summary = "Show a stream with its size",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<show>,
   .parameters = owner_parameters,
   .outcomes = described,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
  {.method = api_method::put,
   .path = "/stream/{name}",
   .summary = "Change the retention or the size limit of a stream",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<change>,
   .parameters = owner_parameters,
   .outcomes = changed,
   .body = &stream_change,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::del,
   .path = "/stream/{name}",
   .summary = "Delete a stream with its messages",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<remove>,
   .parameters = owner_parameters,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/stream/{name}/messages",
   .summary = "Read a stream's messages by time, topic and publisher",
   .access = api_access::payloads,
   .answer = &registry_input::in_namespace<replay>,
   .parameters = replay_parameters,
   .outcomes = replayed,
   .tenants = api_tenancy::by_owner},
};

} // namespace stored_stream_routes
} // namespace

std::span<const api_call> stored_stream_calls() {
  return stored_stream_routes::calls;
}

} // namespace troupe::admin
