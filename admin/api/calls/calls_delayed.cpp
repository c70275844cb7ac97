// Messages that were published to `$delayed/` and wait for their time.

#include "actors/node.hpp"
#include "actors/operations/delayed_messages.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/setting_changes.hpp"
#include "admin/api/sorted_page.hpp"
#include "admin/api/tenant_topics.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "devices/topics.hpp"
#include "protocol/topic.hpp"
#include "server/broker.hpp"
#include "storage/keys.hpp"

#include <boost/json.hpp>

#include <charconv>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace delayed_routes {

/// 32 hexadecimal digits, as in EMQX: 12 of the due time, 4 of the shard and 16
/// of the number.
std::string print_id(const actors::delayed_id& id) {
  const auto key =
    storage::key_of(static_cast<std::uint64_t>(id.due_ms), id.shard, id.number);
  return base::to_hex(key).substr(4);
}

std::optional<actors::delayed_id> read_id(std::string_view text) {
  const auto read = [&](std::size_t from, std::size_t digits, auto& number) {
    const auto* end = text.data() + from + digits;
    return std::from_chars(text.data() + from, end, number, 16).ptr == end;
  };
  actors::delayed_id id;
  if (text.size() != 32 || !read(0, 12, id.due_ms) || !read(12, 4, id.shard)
      || !read(16, 16, id.number))
    return std::nullopt;
  return id;
}

api_result malformed_id() {
  return api_result::failure(400, "MESSAGE_ID_SCHEMA_ERROR",
                             "msgid must be 32 hexadecimal digits, as GET "
                             "/mqtt/delayed/messages shows it");
}

json::object row_of(api_server& api, const actors::delayed_message& x) {
  using namespace std::chrono;
  const auto now = api.node().shared().message_clock.at(steady_clock::now());
  const auto print = [&](protocol::time_point at) {
    return base::print_time(base::wall_ms()
                            + duration_cast<milliseconds>(at - now).count());
  };
  return {{"msgid", print_id(x.id)},
          {"node", api.node().options().name},
          {"topic", x.message->topic()},
          {"qos", static_cast<int>(x.message->qos())},
          {"publish_at", print(x.message->received_at())},
          {"expected_at", print(x.due)},
          {"delayed_interval",
           round<seconds>(x.due - x.message->received_at()).count()},
          {"delayed_remaining",
           std::max(seconds{0}, ceil<seconds>(x.due - now)).count()},
          {"from_clientid", ""},
          {"from_username", ""}};
}

/// The delayed messages that the caller may see.
actors::delayed_messages messages_for(api_server& api,
                                      const api_request& request) {
  return actors::delayed_messages{api.node(), request.who.tenant};
}

api_result list_messages(api_server& api, const api_request& request) {
  const auto skip = (request.page() - 1) * request.limit();
  const auto after = cursor_key(request);
  if (!after)
    return to_api(after.error());
  const auto found =
    messages_for(api, request).list(skip, request.limit(), *after);
  if (!found)
    return to_api(found.error());
  json::array rows;
  for (const auto& x : found->rows)
    rows.push_back(row_of(api, x));
  for (auto& row : rows) // The topics of devices stay as they are.
    unmount_topic(request.who, row);
  auto page =
    api_page(std::move(rows), request, found->total, !found->next.empty());
  if (!found->next.empty())
    page.at("meta").as_object()["cursor"] = base::to_hex(found->next);
  return page;
}

api_result show_message(api_server& api, const api_request& request) {
  const auto id = read_id(request.parameter("msgid"));
  if (!id)
    return malformed_id();
  const auto found = messages_for(api, request).find(*id);
  if (!found)
    return to_api(found.error(), "MESSAGE_ID_NOT_FOUND");
  auto row = row_of(api, *found);
  const auto payload = found->message->payload();
  row["payload"] = base::to_base64(
    std::string_view{reinterpret_cast<const char*>(payload.data()),
                     payload.size()},
    base::base64::padded);
  json::value message(std::move(row));
  unmount_topic(request.who, message);
  return message;
}

api_result delete_message(api_server& api, const api_request& request) {
  const auto id = read_id(request.parameter("msgid"));
  if (!id)
    return malformed_id();
  const auto removed = messages_for(api, request).remove(*id);
  return removed ? api_result::nothing()
                 : to_api(removed.error(), "MESSAGE_ID_NOT_FOUND");
}

api_result delete_topic(api_server& api, const api_request& request) {
  const auto& topic = request.parameter("topic");
  if (!protocol::is_valid_topic_name(topic))
    return api_result::failure(
      400, "INVALID_TOPIC_NAME",
      "the topic must be a topic name without + and #");
  const auto messages = messages_for(api, request);
  auto removed = messages.remove_topic(mounted_topic(request.who, topic));
  if (removed && *removed == 0 && topic.starts_with(devices::things_prefix))
    removed = messages.remove_topic(topic);
  if (!removed)
    return to_api(removed.error());
  if (*removed == 0)
    return api_result::failure(404, "MESSAGE_NOT_FOUND",
                               "no delayed message has this topic; give the "
                               "topic without $delayed/SECONDS/");
  return api_result::nothing();
}

api_result show_settings(api_server& api, const api_request&) {
  return json::value(*values_in_force(api, "delayed"));
}

api_result change_delayed(api_server& api, const api_request& request) {
  auto refusal = change_settings(
    api, request, [&](server::broker& broker, server::changed_settings& all) {
      all.change("delayed", differing_values(request.body.as_object(),
                                             *server::values_of(
                                               broker.settings(), "delayed")));
      return std::nullopt;
    });
  return refusal ? std::move(*refusal) : show_settings(api, request);
}

constexpr api_field setting_fields[] = {
  boolean("enable", "Whether clients may publish to $delayed/SECONDS/TOPIC"),
  integer("max_delayed_messages",
          "The most messages that may wait; 0 means no limit"),
};
constexpr api_field settings = object(setting_fields);
constexpr api_field message_fields[] = {
  text("msgid", "The id of the message").must(),
  text("node", "The node that answered; every node lists all delayed messages")
    .must(),
  text("topic", "The topic that the message will be published to").must(),
  integer("qos", "The QoS of the message").must(),
  text("publish_at", "When the broker received the message").must(),
  text("expected_at", "When the message will be published").must(),
  integer("delayed_interval", "The delay in seconds").must(),
  integer("delayed_remaining", "The seconds that are left").must(),
  text("from_clientid", "Always empty, because it is not stored"),
  text("from_username", "Always empty, because it is not stored"),
  text("payload", "The payload in Base64"),
};
constexpr auto listed_fields =
  std::span{message_fields}.first(std::size(message_fields) - 1);
constexpr api_field paging[] = {page_parameter, limit_parameter,
                                list_cursor_parameter};

constexpr api_outcome bad_id{400, "The message id is malformed."};
constexpr api_outcome no_message{404, "No such message is waiting."};
constexpr api_outcome settings_shown[] = {
  {200, "These settings are in force.", settings}};
constexpr api_outcome listed[] = {
  {200, "The messages are listed in the order in which they are due.",
   page_of(listed_fields)}};
constexpr api_outcome shown[] = {
  {200, "The message is waiting.", object(message_fields)}, bad_id, no_message};
constexpr api_outcome deleted[] = {
  {204, "The message no longer waits."}, bad_id, no_message};
constexpr api_outcome topic_deleted[] = {
  {204, "The topic's messages no longer wait."},
  {400, "The topic is not a topic name."},
  no_message};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/mqtt/delayed",
   .summary = "Show the settings of delayed publishing",
   .access = api_access::read,
   .answer = &show_settings,
   .outcomes = settings_shown,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/mqtt/delayed",
   .summary = "Change the given settings of delayed publishing on all nodes",
   .access = api_access::change,
   .answer = &change_delayed,
   .outcomes = settings_shown,
   .body = &settings,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/mqtt/delayed/messages",
   .summary = "List the delayed messages",
   .access = api_access::read,
   .answer = &list_messages,
   .parameters = paging,
   .outcomes = listed,
   .tenants = api_tenancy::by_topic,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/mqtt/delayed/messages/{topic}",
   .summary = "Delete all delayed messages for a topic",
   .access = api_access::change,
   .answer = &delete_topic,
   .outcomes = topic_deleted,
   .tenants = api_tenancy::by_topic,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/mqtt/delayed/messages/{node}/{msgid}",
   .summary =
     "Show a delayed message with its payload; the node in the path is ignored",
   .access = api_access::payloads,
   .answer = &show_message,
   .outcomes = shown,
   .tenants = api_tenancy::by_topic,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/mqtt/delayed/messages/{node}/{msgid}",
   .summary = "Delete a delayed message; the node in the path is ignored",
   .access = api_access::change,
   .answer = &delete_message,
   .outcomes = deleted,
   .tenants = api_tenancy::by_topic,
   .strictness = api_strictness::lenient},
};

} // namespace delayed_routes
} // namespace

std::span<const api_call> delayed_calls() { return delayed_routes::calls; }

} // namespace troupe::admin
