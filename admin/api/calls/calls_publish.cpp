// Publishing over HTTP.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/http_publisher.hpp"

namespace troupe::admin {

namespace {
namespace publish_routes {

constexpr api_field property_fields[] = {
  integer("payload_format_indicator", "1: the payload is UTF-8").in(0, 1),
  integer("message_expiry_interval", "Seconds").in(0, 0xFFFF'FFFF),
  text("response_topic", "Where an answer is expected"),
  text("correlation_data", "What an answer repeats; text as it is"),
  map("user_properties", "Texts by name"),
  text("content_type", "Of the payload"),
};
constexpr api_field message_fields[] = {
  text("topic", "Topic name; $delayed/SECONDS/TOPIC publishes later").must(),
  text("payload", "A text, or base64 if payload_encoding says so").must(),
  integer("qos", "0 unless said otherwise").in(0, 2),
  boolean("retain", "Whether it becomes the topic's retained message"),
  text("payload_encoding", "plain unless said otherwise")
    .one_of("plain|base64"),
  object("properties", "Of MQTT 5", property_fields),
  text("encoding", "payload_encoding").one_of("plain|base64").outdated(),
  text("clientid", "Passed over").outdated(),
};
constexpr api_field message = object(message_fields);
constexpr api_field messages = object(message_fields).many();

constexpr api_field id_fields[] = {text("id", "32 hexadecimal digits").must()};
constexpr api_field reason_fields[] = {
  text("code", "Of the error, if it is one"),
  integer("reason_code", "As a PUBACK has it").must(),
  text("message", "Its name").must(),
  integer("index", "Of the message that is wrong"),
};
constexpr api_field result_fields[] = {
  text("id", "If somebody is to have it"),
  integer("reason_code", "Else why not"),
  text("message", "The name of that"),
};

void publish_one(api_server& api, api_request&& request, const http_reply& to) {
  api.publisher().publish(request.body, false, to);
}
void publish_many(api_server& api, api_request&& request,
                  const http_reply& to) {
  api.publisher().publish(request.body, true, to);
}

constexpr api_outcome one[] = {
  {200,
   "Somebody is to have it. At QoS 1 and 2 all is kept that a PUBACK promises",
   object(id_fields)},
  {202, "Accepted, and nobody has subscribed to it", object(reason_fields)},
  {400, "The message is wrong", object(reason_fields)},
  {503, "There is no room for it, or it is not known yet whether it is kept",
   object(reason_fields)}};
constexpr api_outcome many[] = {
  {200, "Somebody is to have each of them", object(result_fields).many()},
  {202, "Nobody has subscribed to some of them", object(result_fields).many()},
  {400, "One is wrong, so none was published", object(reason_fields)},
  {503, "Some were not kept", object(result_fields).many()}};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/publish",
   .summary = "Publish a message",
   .access = api_access::publish,
   .answer = &publish_one,
   .outcomes = one,
   .body = &message},
  {.method = api_method::post,
   .path = "/publish/bulk",
   .summary = "Publish several messages; the worst result is the status",
   .access = api_access::publish,
   .answer = &publish_many,
   .outcomes = many,
   .body = &messages},
};

} // namespace publish_routes
} // namespace

std::span<const api_call> publish_calls() { return publish_routes::calls; }

} // namespace troupe::admin
