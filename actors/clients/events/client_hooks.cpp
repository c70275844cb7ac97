#include "actors/clients/events/client_hooks.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/message_trace.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/origins.hpp"
#include "base/features/hooks.hpp"
#include "protocol/publish_rules.hpp"
#include "protocol/topic.hpp"

namespace troupe::actors {

namespace {

/// The forms of a packet's topic.
struct hooked_topic {
  std::string_view as_sent;
  std::string_view undelayed;
  std::string_view mounted;

  /// The session or the login refuses a topic that is too long.
  bool is_wanted(const reactor& on) const {
    return mounted.size() <= mounted_topic_max
           && on.access().hooks->wants(hook_point::message_publish, mounted);
  }
};

std::shared_ptr<hooked_packet>
make_hooked_packet(const connection& client, const hooked_topic& topic,
                   protocol::message_options parts, device_publication device) {
  parts.topic = topic.mounted;
  parts.received_at = client.here().received_now().at;
  auto made = std::make_shared<hooked_packet>(
    client.here(), protocol::message::make(parts),
    hooked_message::limits{client.limits(),
                           topic.mounted.size() - topic.undelayed.size(),
                           device.is_request});
  made->device = device;
  made->delay =
    topic.as_sent.substr(0, topic.as_sent.size() - topic.undelayed.size());
  made->request.client.client_id = client.identity().client_id;
  return made;
}

/// @returns the connection's reference, whose end withdraws the call.
std::shared_ptr<hooked_packet>
start_for(const connection& client,
          const std::shared_ptr<hooked_packet>& packet) {
  packet->start(
    [on = &client.here(), self = client.self()](hooked_message& done) {
      if (auto* waiting = on->clients().connection_of(self))
        waiting->guarded(
          [&] { waiting->hook_answered(static_cast<hooked_packet&>(done)); });
    });
  return {packet.get(),
          [packet](hooked_packet*) { packet->is_withdrawn = true; }};
}

std::string_view undelayed_topic_of(const protocol::message& will) {
  const auto delayed = protocol::parse_delayed_topic(will.topic());
  return delayed && delayed.value() ? delayed.value()->topic : will.topic();
}

std::string mounted_will_topic(const client_account& account,
                               const protocol::message& will,
                               device_publication device) {
  const auto topic = undelayed_topic_of(will);
  return device.is_unmounted ? std::string{topic}
                             : account.mount.prepend(topic);
}

} // namespace

protocol::reason_code
hooked_packet::publish(session& publisher,
                       protocol::publish_packet packet) const {
  const auto topic = delay + std::string{unmounted_topic()};
  packet.topic = topic;
  packet.payload = message().payload();
  // Without a frame, nothing is forwarded as it was read.
  return publisher.publisher().on_publish(publisher, packet, protocol::frame{},
                                          result() == outcome::accepted, device,
                                          &message());
}

protocol::message_ptr
hooked_packet::applied_to(const protocol::message& will) const {
  const auto topic = delay + std::string{unmounted_topic()};
  auto parts = will.parts();
  parts.topic = topic;
  parts.payload = message().payload();
  parts.qos = message().qos();
  return protocol::message::make(parts);
}

std::shared_ptr<hooked_packet>
hook_publish(const connection& client, const protocol::publish_packet& packet,
             device_publication device, bool has_followers) {
  // The session publishes neither a repeated nor an invalid packet.
  if (client.its_session()->publisher().is_repeated(packet))
    return nullptr;
  const auto& mqtt = client.limits();
  const auto checked = protocol::check_publish(
    packet,
    {mqtt.max_qos_allowed, mqtt.retain_available, mqtt.delayed_enable,
     mqtt.max_topic_levels, client.its_session()->client_id()},
    true);
  if (checked.what != protocol::publish_answer::way::direct)
    return nullptr;
  std::string room;
  const hooked_topic topic{
    packet.topic, checked.topic,
    device.is_unmounted || device.is_request
      ? checked.topic
      : client.mount().add_to_publication(
          checked.topic, packet.retain || checked.delay_seconds != 0, room)};
  if (!topic.is_wanted(client.here()))
    return nullptr;
  const auto origin =
    origin_of(client.here(), client, packet.dup,
              device.is_unmounted ? client.tenant_name() : "");
  auto made = make_hooked_packet(
    client, topic,
    {.payload = packet.payload,
     .properties = packet.properties,
     .qos = packet.qos,
     .retain = packet.retain,
     .message_expiry_interval = packet.message_expiry_interval,
     .origin = origin},
    device);
  made->request.has_followers = has_followers;
  made->request.is_patient = true;
  return start_for(client, made);
}

will_hooking how_to_hook_will(reactor& on, const client_account& account,
                              const protocol::message& will,
                              device_publication device) {
  if (!on.hooks_want(hook_point::message_publish))
    return will_hooking::never;
  if (!has_feature(on.shared(), base::features::wills_hooked_when_due))
    return will_hooking::at_connect;
  const auto topic = mounted_will_topic(account, will, device);
  auto found = will_hooking::never;
  for (const auto& entry : on.access().hooks->servers) {
    if (!entry.wants_will(topic))
      continue;
    if (entry.server->is_away())
      return will_hooking::impossible;
    found = will_hooking::when_due;
  }
  return found;
}

std::shared_ptr<hooked_packet> hook_will(const connection& client,
                                         const client_account& account,
                                         const protocol::message& will,
                                         device_publication device) {
  const auto mounted = mounted_will_topic(account, will, device);
  const hooked_topic topic{will.topic(), undelayed_topic_of(will), mounted};
  if (!topic.is_wanted(client.here()))
    return nullptr;
  const auto origin = origin_of(client.here(), client, false);
  auto parts = will.parts();
  parts.origin = origin;
  auto made = make_hooked_packet(client, topic, parts, device);
  made->request.is_will = true;
  return start_for(client, made);
}

void note_hook_failure(connection& client,
                       const protocol::publish_packet& packet) {
  auto& numbers = client.here().numbers();
  count(numbers.messages_received);
  count(packet.qos == protocol::qos::at_most_once    ? numbers.qos0_received
        : packet.qos == protocol::qos::at_least_once ? numbers.qos1_received
                                                     : numbers.qos2_received);
  count(numbers.publish_error);
  count(numbers.accepted_refused);
  if (client.here().tracing())
    trace_refused_publish(client, packet,
                          protocol::reason_code::server_unavailable);
}

} // namespace troupe::actors
