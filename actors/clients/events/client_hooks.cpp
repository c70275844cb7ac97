#include "actors/clients/events/client_hooks.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/events/client_origins.hpp"
#include "actors/clients/message_trace.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "protocol/publish_rules.hpp"
#include "protocol/topic.hpp"

namespace troupe::actors {

namespace {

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

std::string mounted_will_topic(const client_account& account,
                               const protocol::message& will,
                               device_publication device) {
  const auto topic = without_delay(will.topic());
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
  const std::string_view mounted =
    device.is_unmounted || device.is_request
      ? checked.topic
      : client.mount().add_to_publication(
          checked.topic, packet.retain || checked.delay_seconds != 0, room);
  auto& on = client.here();
  // The session refuses a topic that is too long.
  if (mounted.size() > mounted_topic_max
      || !on.access().hooks->wants(hook_point::message_publish, mounted))
    return nullptr;
  const auto origin = origin_of(
    on, client, packet.dup, device.is_unmounted ? client.tenant_name() : "");
  protocol::message_options parts{.topic = mounted,
                                  .payload = packet.payload,
                                  .properties = packet.properties,
                                  .qos = packet.qos,
                                  .retain = packet.retain,
                                  .message_expiry_interval =
                                    packet.message_expiry_interval,
                                  .origin = origin};
  parts.received_at = on.received_now().at;
  auto made = std::make_shared<hooked_packet>(
    on, protocol::message::make(parts),
    hooked_message::limits{mqtt, mounted.size() - checked.topic.size(),
                           device.is_request});
  made->device = device;
  made->delay =
    packet.topic.substr(0, packet.topic.size() - checked.topic.size());
  made->request.client.client_id = client.identity().client_id;
  made->request.has_followers = has_followers;
  made->request.is_patient = true;
  return start_for(client, made);
}

will_hook_need hook_need_of_will(client_reactor& on,
                                 const client_account& account,
                                 const protocol::message& will,
                                 device_publication device) {
  if (!on.hooks_want(hook_point::message_publish))
    return will_hook_need::none;
  const auto topic = mounted_will_topic(account, will, device);
  auto found = will_hook_need::none;
  for (const auto& entry : on.access().hooks->servers) {
    if (!entry.wants_will(topic))
      continue;
    if (entry.server->is_away())
      return will_hook_need::impossible;
    found = will_hook_need::when_due;
  }
  return found;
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
