// Asking a device, whose answer is the answer.

#include "actors/operations/outside_rewrites.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "admin/api/api_audit.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/device_asker.hpp"
#include "admin/api/tenant_topics.hpp"
#include "admin/operations/audit/audit_log.hpp"
#include "admin/operations/clients/clients.hpp"
#include "auth/tenant_name.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <memory>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace devices_routes {

constexpr api_field question_property_fields[] = {
  integer("payload_format_indicator", "1 marks the payload as UTF-8").in(0, 1),
  integer("message_expiry_interval",
          "The seconds after which an undelivered question is discarded")
    .in(0, 0xFFFF'FFFF),
  text("correlation_data",
       "The data that the device repeats in its answer; random by default"),
  map("user_properties", "The User Properties, as strings by name"),
  text("content_type", "The content type of the payload"),
};
constexpr api_field question_fields[] = {
  text("topic", "A topic that the device has subscribed to").must(),
  text("payload", "The question, encoded as payload_encoding says").must(),
  integer("qos", "The QoS of the question; 1 by default").in(0, 2),
  text("payload_encoding", "The encoding of payload; plain by default")
    .one_of("plain|base64"),
  object("properties", "The MQTT 5 properties of the question",
         question_property_fields),
  integer("timeout", "The seconds to wait for the answer, including the wait "
                     "for earlier questions; 5 by default")
    .in(1, 300),
  text(
    "response_topic",
    "The topic that the device answers to. By default an MQTT 5 device gets "
    "a secret Response Topic, and an MQTT 3 device answers to the question's "
    "topic followed by /response. Questions with the same response topic are "
    "sent one at a time"),
  integer("late_answer_window",
          "The seconds after the timeout during which a fixed response topic "
          "stays reserved, so that a late answer is discarded; 30 by default")
    .in(0, 3'600),
};
constexpr api_field question = object(question_fields);

constexpr api_field answer_fields[] = {
  text("topic", "The topic that the answer was published to").must(),
  text("payload", "The answer, encoded as payload_encoding says").must(),
  text("payload_encoding", "plain for UTF-8 text, and otherwise base64").must(),
  integer("qos", "The QoS that the answer was received with").must(),
  boolean("retain", "The RETAIN flag of the answer").must(),
  any("properties", "The MQTT 5 properties of the answer, if it has any"),
};

/// The topic on which the client's answer arrives. Both have the tenant's
/// prefix.
base::result<std::string> rewritten_answer_topic(actors::node& node,
                                                 const json::object& client,
                                                 const std::string& topic) {
  const auto rules = node.rewrites();
  const auto tenant = server::text_in(client, "namespace");
  const actors::topic_mount mount{auth::tenant_prefix(tenant)};
  if (!rules || topic.empty() || mount.is_bypassed_by(topic))
    return topic;
  const auto id = server::text_in(client, "clientid");
  const auto user = server::text_in(client, "username");
  const auto made = actors::rewrite_outside(
    *rules, node.shared(), {id, tenant, user}, mount.remove(topic));
  if (!made)
    return made.error();
  return mount.prepend(*made);
}

/// Refuses a reserved topic, and puts the tenant's prefix before the response
/// topic.
std::optional<api_result> mount_question(api_server& api, api_request& request,
                                         const json::object& client) {
  auto& body = request.body.as_object();
  const auto topic = server::text_in(body, "topic");
  auto answer_topic = server::text_in(body, "response_topic");
  auto checked = find_own_devices(api.node(), request, {answer_topic});
  if (!is_own_device_topic(std::exchange(request.own_devices, {}),
                           answer_topic))
    answer_topic = mounted_topic(request.who, answer_topic);
  if (checked)
    checked = check_published_topics(api.node(), request, {topic});
  if (!checked)
    return to_api(checked.error());
  const auto rewritten =
    rewritten_answer_topic(api.node(), client, answer_topic);
  if (!rewritten)
    return to_api(rewritten.error());
  if (rewritten->size() > actors::mounted_topic_max)
    return api_result::failure(400, "BAD_REQUEST",
                               "the response topic is too long");
  body["response_topic"] = *rewritten;
  return std::nullopt;
}

/// Whether the client can be told where to answer.
std::optional<api_result> look_for(api_server& api, api_request& request) {
  const auto said =
    api.run(request, ops::show_client{.id = request.parameter("clientid"),
                                      .tenant = request.who.tenant,
                                      .skips_backlog = true});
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
  return mount_question(api, request, its);
}

/// The entry does not wait for the answer, because the caller may hang up.
void audit_question(api_server& api, const api_request& request) {
  auto event = audit_event_of(audit_kind::command, request, request.path);
  event.status = 202;
  event.detail = audit_text(server::text_in(request.body.as_object(), "topic"));
  event.device = audit_text(request.parameter("clientid"));
  api.audit().note(std::move(event));
}

void ask_device(api_server& api, api_request&& request, const http_reply& to) {
  api.after(
    look_for, std::move(request), to, [&api, to](api_request&& understood) {
      audit_question(api, understood);
      auto& body = understood.body.as_object();
      device_asker::question x;
      if (const auto* seconds = body.if_contains("timeout"))
        x.patience = std::chrono::seconds{seconds->as_int64()};
      if (const auto* seconds = body.if_contains("late_answer_window"))
        x.late_answer_window = std::chrono::seconds{seconds->as_int64()};
      body.erase("late_answer_window");
      x.answer_topic = server::text_in(body, "response_topic");
      body.erase("timeout");
      body.erase("response_topic");
      if (!body.contains("qos"))
        body["qos"] = 1;
      x.message = std::move(body);
      x.tenant = understood.who.tenant;
      x.own_devices = std::move(understood.own_devices);
      api.devices().ask(std::move(x), to);
    });
}

constexpr api_outcome outcomes[] = {
  {200, "The device has answered.", object(answer_fields)},
  {400, "The question is invalid."},
  {404,
   "The client is not connected, or no client has subscribed to the topic."},
  {409, "The question was not sent, because an earlier question with the same "
        "response topic is unanswered."},
  {422, "A schema validation has refused the question."},
  {429, "The caller's tenant has exceeded its rates."},
  {503, "Too many questions are waiting, or the cluster has no quorum."},
  {504, "The device did not answer in time."}};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/clients/{clientid}/request",
   .summary = "Publish a question to a client and wait for its answer",
   .access = api_access::publish,
   .answer = &ask_device,
   .outcomes = outcomes,
   .body = &question,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient,
   .target = api_target::response_topic},
};

} // namespace devices_routes
} // namespace

std::span<const api_call> device_calls() { return devices_routes::calls; }

} // namespace troupe::admin
