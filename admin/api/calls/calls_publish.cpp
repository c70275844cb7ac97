// Publishing over HTTP.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/http_publisher.hpp"
#include "admin/api/tenant_topics.hpp"
#include "admin/operations/devices/shadows.hpp"

#include <array>

namespace troupe::admin {

namespace {
namespace publish_routes {

constexpr api_field property_fields[] = {
  integer("payload_format_indicator", "1 marks the payload as UTF-8").in(0, 1),
  integer("message_expiry_interval",
          "The seconds after which an undelivered message is discarded")
    .in(0, 0xFFFF'FFFF),
  text("response_topic", "The topic that a receiver should answer to"),
  text("correlation_data",
       "The data that a receiver repeats in its answer, as plain text"),
  map("user_properties", "The User Properties, as strings by name"),
  text("content_type", "The content type of the payload"),
};
constexpr api_field message_fields[] = {
  text("topic",
       "The topic name; $delayed/SECONDS/TOPIC publishes after a delay")
    .must(),
  text("payload", "The payload, encoded as payload_encoding says").must(),
  integer("qos", "The QoS; 0 by default").in(0, 2),
  boolean("retain", "Whether the message becomes the topic's retained message"),
  text("payload_encoding", "The encoding of payload; plain by default")
    .one_of("plain|base64"),
  object("properties", "The MQTT 5 properties", property_fields),
  text("receipt_for", "The client for which the message gets a receipt, which "
                      "GET /receipts/{id} shows; needs QoS 1 or 2"),
  text("encoding", "payload_encoding").one_of("plain|base64").outdated(),
  text("clientid", "Ignored").outdated(),
};
constexpr api_field message = object(message_fields);
constexpr api_field messages = object(message_fields).many();

constexpr api_field repeated_field =
  boolean("repeated", "An earlier request with this Idempotency-Key has "
                      "published the message, so this one has not");
constexpr api_field id_fields[] = {
  text("id", "The message id, 32 hexadecimal digits").must(), repeated_field};
constexpr api_field reason_fields[] = {
  text("code", "The error code, if the request has failed"),
  integer("reason_code", "The MQTT 5 reason code that a PUBACK would have; "
                         "absent if the request does not fit this document"),
  text("message", "The name of the reason code, or an explanation").must(),
  integer("index", "The position of the invalid message in a bulk request"),
  text("id", "The message id, if an accepted message has a receipt"),
};
/// Only a refused request can lack the reason code.
constexpr auto accepted_fields = [] {
  auto all = std::to_array(reason_fields);
  for (auto& field : all)
    if (field.name == "reason_code")
      field =
        integer(field.name, "The MQTT 5 reason code that a PUBACK would have")
          .must();
  return all;
}();
constexpr api_field result_fields[] = {
  text("id", "The message id, if the message matched a subscription or has a "
             "receipt"),
  repeated_field,
  integer("reason_code", "The MQTT 5 reason code, unless the message matched a "
                         "subscription"),
  text("message", "The name of the reason code, or an explanation"),
  text(
    "code",
    "VALIDATION_FAILED, if a schema validation or a hook refused the message"),
};

/// The request's topics that are reserved, or lack the tenant's prefix, if
/// their device is registered.
std::vector<std::string> device_topics_in(api_server& api,
                                          const api_request& request) {
  std::vector<std::string> topics;
  if (!api.node().shared().has_devices.load())
    return topics;
  const auto add = [&](const boost::json::value& one) {
    const std::string_view topic = one.at("topic").as_string().subview();
    if (request.who.tenant.empty() ? ops::may_be_device_topic(api.node(), topic)
                                   : may_name_device(api.node(), topic))
      topics.emplace_back(topic);
  };
  if (!request.body.is_array())
    add(request.body);
  else
    for (const auto& one : request.body.get_array())
      add(one);
  return topics;
}

std::optional<api_result> refuse_device_topics(api_server& api,
                                               api_request& request) {
  const auto checked =
    check_published_topics(api.node(), request, device_topics_in(api, request));
  if (checked)
    return std::nullopt;
  auto refusal = to_api(checked.error());
  refusal.body->as_object()["reason_code"] = static_cast<int>(
    refusal.status == 400 ? protocol::reason_code::not_authorized
                          : protocol::reason_code::unspecified_error);
  return refusal;
}

void hand_over(api_server& api, const api_request& request,
               const http_reply& to) {
  api.publisher().publish(request, &api.audit(), to);
}

void publish(api_server& api, api_request&& request, const http_reply& to) {
  if (device_topics_in(api, request).empty())
    return hand_over(api, request, to);
  api.after(&refuse_device_topics, std::move(request), to,
            [&api, to](api_request&& checked) { hand_over(api, checked, to); });
}

constexpr api_outcome over_rate{
  429, "The caller's tenant has exceeded its rates, so nothing was published. "
       "The header Retry-After has the seconds to wait."};
constexpr api_outcome one[] = {
  {200,
   "The message matched at least one subscription. At QoS 1 and 2 it is as "
   "durable as after a PUBACK. A repetition with an Idempotency-Key always "
   "gets this status.",
   object(id_fields)},
  {202, "The message was accepted and matched no subscription.",
   object(accepted_fields)},
  {400, "The message is invalid.", object(reason_fields)},
  {422,
   "A schema validation or a hook has refused the message (VALIDATION_FAILED), "
   "or the "
   "Idempotency-Key was used for another message to this topic.",
   object(reason_fields)},
  over_rate,
  {503,
   "There is no room for the message or its receipt, or it is not yet known "
   "whether it was stored.",
   object(reason_fields)}};
constexpr api_outcome many[] = {
  {200, "Every message matched at least one subscription.",
   object(result_fields).many()},
  {202, "Some messages matched no subscription.", object(result_fields).many()},
  {400, "One message is invalid, so none was published.",
   object(reason_fields)},
  {422,
   "Some messages were not published, because a schema validation has refused "
   "them, or because they differ from those of an earlier request with this "
   "Idempotency-Key.",
   object(result_fields).many()},
  over_rate,
  {503, "Some messages were not stored.", object(result_fields).many()}};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/publish",
   .summary = "Publish a message",
   .access = api_access::publish,
   .answer = &publish,
   .outcomes = one,
   .body = &message,
   .tenants = api_tenancy::by_topic,
   .strictness = api_strictness::lenient,
   .takes_idempotency_key = true},
  {.method = api_method::post,
   .path = "/publish/bulk",
   .summary = "Publish several messages",
   .access = api_access::publish,
   .answer = &publish,
   .outcomes = many,
   .body = &messages,
   .tenants = api_tenancy::by_topic,
   .strictness = api_strictness::lenient,
   .takes_idempotency_key = true},
};

} // namespace publish_routes
} // namespace

std::span<const api_call> publish_calls() { return publish_routes::calls; }

} // namespace troupe::admin
