#include "actors/clients/events/client_origins.hpp"

#include "actors/clients/connection/client_link.hpp"
#include "actors/rules/rule_taps.hpp"
#include "devices/topics.hpp"
#include "protocol/requested_will.hpp"
#include "protocol/topic.hpp"

#include <cstring>

namespace troupe::actors {

namespace {

/// Valid until the next call on this thread. Messages come in runs of one
/// client, and writing an address takes as long as routing a message.
std::string_view text_of(const net::endpoint& peer) {
  thread_local net::endpoint last;
  thread_local std::string text;
  if (last.size() != peer.size()
      || std::memcmp(last.data(), peer.data(), peer.size()) != 0) {
    text = peer.to_string();
    last = peer;
  }
  return text;
}

/// As `origin::attributes`. Valid until the next call on this thread.
std::string_view text_of(const auth::client_attributes& attributes) {
  thread_local std::string text;
  text.clear();
  for (const auto& entry : attributes.entries())
    text.append(entry.first)
      .append(1, '\0')
      .append(entry.second)
      .append(1, '\0');
  return text;
}

protocol::origin of_client(client_reactor& on, const client_link& who) {
  const auto known = who.identity();
  auto made = new_origin(on.shared(), on.now());
  made.client_id = known.client_id;
  made.user_name = known.user_name;
  made.peer = text_of(who.remote());
  if (known.attributes != nullptr && !known.attributes->empty())
    made.attributes = text_of(*known.attributes);
  return made;
}

} // namespace

std::string origin_of(client_reactor& on, const client_link& who, bool dup,
                      std::string_view device_tenant) {
  auto made = of_client(on, who);
  if (!device_tenant.empty())
    made.device_tenant = device_tenant;
  made.dup = dup;
  return protocol::encode_origin(made);
}

message_ptr with_origin(client_reactor& on, const protocol::message& will,
                        const client_link& who, std::string_view tenant) {
  auto made = of_client(on, who);
  const auto topic = without_delay(will.topic());
  if (!tenant.empty() && topic.starts_with(devices::things_prefix))
    made.device_tenant = tenant;
  made.serial = 0; // nothing random in the log of a simulated node
  auto marked = protocol::with_origin(will, made);
  if (const auto asked = protocol::requested_will_of(will)) // It is rewritten.
    return protocol::with_requested_will(*marked, *asked);
  return marked;
}

std::optional<validation_refusal>
validate_publish(client_reactor& on, const client_link& who,
                 const protocol::publish_packet& packet, std::string_view topic,
                 std::string_view origin) {
  const auto own_origin =
    origin.empty() ? origin_of(on, who, packet.dup) : std::string{};
  const auto message = protocol::message::make(
    {.topic = topic,
     .payload = packet.payload,
     .properties = packet.properties,
     .qos = packet.qos,
     .retain = packet.retain,
     .message_expiry_interval = packet.message_expiry_interval,
     .received_at = on.received_now().at,
     .origin = origin.empty() ? std::string_view{own_origin} : origin});
  return on.rules().validations().run(on, on.rules(), *message);
}

std::optional<validation_refusal> validate_will(client_reactor& on,
                                                const client_link& who,
                                                const protocol::message& will,
                                                std::string_view topic) {
  const auto origin = origin_of(on, who, false);
  auto parts = will.parts();
  parts.topic = topic;
  parts.received_at = on.received_now().at;
  parts.origin = origin;
  return on.rules().validations().run(on, on.rules(),
                                      *protocol::message::make(parts));
}

std::optional<validation_refusal>
validate_outside(client_reactor& on, const protocol::message& message) {
  const auto& table = on.rules().validations();
  if (!message.origin().empty())
    return table.run(on, on.rules(), message);
  auto from = new_origin(on.shared(), on.now());
  from.client_id = http_publisher_id;
  return table.run(on, on.rules(), *protocol::with_origin(message, from));
}

} // namespace troupe::actors
