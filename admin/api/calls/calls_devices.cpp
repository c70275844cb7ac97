// Asking a device, whose answer is the answer.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/device_asker.hpp"
#include "admin/operations/clients.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <memory>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace devices_routes {

constexpr api_field question_property_fields[] = {
  integer("payload_format_indicator", "1: the payload is UTF-8").in(0, 1),
  integer("message_expiry_interval", "Seconds").in(0, 0xFFFF'FFFF),
  text("correlation_data", "What the answer repeats; a secret if missing"),
  map("user_properties", "Texts by name"),
  text("content_type", "Of the payload"),
};
constexpr api_field question_fields[] = {
  text("topic", "That the device has subscribed to").must(),
  text("payload", "A text, or base64 if payload_encoding says so").must(),
  integer("qos", "1 unless said otherwise").in(0, 2),
  text("payload_encoding", "plain unless said otherwise")
    .one_of("plain|base64"),
  object("properties", "Of MQTT 5", question_property_fields),
  integer("timeout", "Seconds until status 504; 5 unless said otherwise")
    .in(1, 300),
  text("response_topic",
       "Where the device answers. If missing, one that only the device is told "
       "(MQTT 5), or the question's topic with /response behind it"),
};
constexpr api_field question = object(question_fields);

constexpr api_field answer_fields[] = {
  text("topic", "That it came to").must(),
  text("payload", "A text, or base64 if payload_encoding says so").must(),
  text("payload_encoding", "plain or base64").must(),
  integer("qos", "It was received with").must(),
  boolean("retain", "Whether it is retained").must(),
  any("properties", "Of MQTT 5, if it has any"),
};

/// Whether the client can be told where to answer.
std::optional<api_result> look_for(api_server& api, api_request& request) {
  const auto said =
    api.run(request, ops::show_client{request.parameter("clientid")});
  if (!said)
    return to_api(said.error(), "CLIENTID_NOT_FOUND");
  const auto& its = said->as_object();
  if (const auto* on = its.if_contains("connected");
      on != nullptr && on->is_bool() && !on->get_bool())
    return api_result::failure(404, "CLIENTID_NOT_FOUND",
                               "the client is not connected");
  auto& body = request.body.as_object();
  if (!body.contains("response_topic")
      && server::text_in(its, "protocol") != "5.0")
    body["response_topic"] =
      server::text_in(body, "topic") + std::string{device_asker::older_answers};
  return std::nullopt;
}

void ask_device(api_server& api, api_request&& request, const http_reply& to) {
  api.after(look_for, std::move(request), to,
            [&api, to](api_request&& understood) {
              auto& body = understood.body.as_object();
              device_asker::question x;
              if (const auto* seconds = body.if_contains("timeout"))
                x.patience = std::chrono::seconds{seconds->as_int64()};
              x.answer_topic = server::text_in(body, "response_topic");
              body.erase("timeout");
              body.erase("response_topic");
              if (!body.contains("qos"))
                body["qos"] = 1;
              x.message = std::move(body);
              api.devices().ask(std::move(x), to);
            });
}

constexpr api_outcome outcomes[] = {
  {200, "What the device answered", object(answer_fields)},
  {400, "The question is wrong"},
  {404, "The client is not connected, or nobody has subscribed to the topic"},
  {503, "Too many questions wait"},
  {504, "The device did not answer in time"}};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/clients/{clientid}/request",
   .summary = "Publish a question to a client and wait for its answer",
   .access = api_access::publish,
   .answer = &ask_device,
   .outcomes = outcomes,
   .body = &question},
};

} // namespace devices_routes
} // namespace

std::span<const api_call> device_calls() { return devices_routes::calls; }

} // namespace troupe::admin
