// Answers without an end: the log, and messages.

#include "actors/node.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/message_stream.hpp"
#include "admin/api/redaction.hpp"
#include "admin/api/tenant_topics.hpp"
#include "protocol/topic.hpp"
#include "server/monitoring/log_followers.hpp"

#include <boost/json.hpp>

#include <memory>

namespace troupe::admin {

namespace {
namespace streams_routes {

constexpr api_field message_parameters[] = {
  text("topic", "Topic filter. Only administrators may name a shared or "
                "exclusive subscription, which consumes its messages")
    .must(),
  integer("qos", "The QoS of the subscription; 0 by default").in(0, 2)};
constexpr api_field message_fields[] = {
  text("topic", "Topic name").must(),
  text("payload", "The payload in Base64").must(),
  text("payload_encoding", "base64").must(),
  integer("qos", "The QoS of the delivery").must(),
  boolean("retain",
          "Whether this is a retained message from before the stream began")
    .must(),
  text("at", "When the message arrived").must(),
};
constexpr api_field line_fields[] = {
  text("time", "When").must(),
  text("level", "debug, info, warning or error").must(),
  text("cause", "A fixed keyword that identifies the kind of event").must(),
  text("text", "The log message").must(),
};

void follow_log(api_server& api, api_request&& request, const http_reply& to) {
  to.begin({.content_type = "application/x-ndjson"});
  auto& all = server::log_followers::of_process();
  const auto number = std::make_shared<std::uint64_t>(0);
  const bool in_full = request.who.sees_payloads;
  // Lines come on any thread, and one that is refused takes the follower away.
  *number = all.add([&api, &all, to, number, in_full](const std::string& line) {
    api.later([&all, to, number, line, in_full] {
      if (!to.send((in_full ? line : log_line_without_payloads(line)) + '\n'))
        all.remove(*number);
    });
  });
}

std::optional<api_result> find_followed_device(api_server& api,
                                               api_request& request) {
  const auto found =
    find_own_devices(api.node(), request, {request.parameter("topic")});
  if (!found)
    return to_api(found.error());
  return std::nullopt;
}

void begin_stream(api_server& api, const api_request& request,
                  const http_reply& to) {
  const auto& topic = request.parameter("topic");
  std::vector<std::string> filters{filter_for(request, topic)};
  if (!protocol::parse_subscription_filter(filters.front()))
    return to(to_http(api_result::failure(400, "BAD_REQUEST",
                                          "topic has to be a topic filter")));
  // The stream's session lets only the messages of the tenant's devices pass.
  if (const auto of_devices = filter_of_all_devices(topic);
      !of_devices.empty() && !request.who.tenant.empty()
      && api.node().shared().has_devices.load())
    filters.emplace_back(of_devices);
  stream_messages(api.io(), api.node(), api.door(), std::move(filters),
                  request.who.tenant,
                  static_cast<protocol::qos>(request.number("qos", 0)), to);
}

void follow_messages(api_server& api, api_request&& request,
                     const http_reply& to) {
  if (request.who.tenant.empty()
      || !may_name_device(api.node(), request.parameter("topic")))
    return begin_stream(api, request, to);
  api.after(find_followed_device, std::move(request), to,
            [&api, to](api_request&& found) { begin_stream(api, found, to); });
}

constexpr api_outcome lines[] = {{200,
                                  "One JSON object per line: the last 200 log "
                                  "entries, and then each new entry",
                                  object(line_fields)}};
constexpr api_outcome messages[] = {
  {200,
   "One JSON object per line for each message that arrives; there may be empty "
   "lines between them",
   object(message_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/log/stream",
   .summary = "Follow the log of this node",
   .access = api_access::read,
   .answer = &follow_log,
   .outcomes = lines,
   .scope = route_scope::monitoring,
   .redaction = api_redaction::none,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/messages/stream",
   .summary = "Follow the messages of a topic filter",
   .access = api_access::payloads,
   .answer = &follow_messages,
   .parameters = message_parameters,
   .outcomes = messages,
   .tenants = api_tenancy::by_topic,
   .scope = route_scope::connections,
   .redaction = api_redaction::none,
   .strictness = api_strictness::lenient,
   .target = api_target::subscription},
};

} // namespace streams_routes
} // namespace

std::span<const api_call> stream_calls() { return streams_routes::calls; }

} // namespace troupe::admin
