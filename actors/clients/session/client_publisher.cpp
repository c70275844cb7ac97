// The way of a PUBLISH from its client to `publish_message`.

#include "actors/clients/session/client_publisher.hpp"

#include "actors/clients/access/client_certificates.hpp"
#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/access/response_topics.hpp"
#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/delivery/publish_message.hpp"
#include "actors/clients/events/client_origins.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/quota_exemptions.hpp"
#include "devices/changes.hpp"
#include "devices/renewal.hpp"
#include "devices/requests.hpp"
#include "protocol/safe_text.hpp"

#include <string>
#include <utility>

namespace troupe::actors {

using protocol::packet_type;
using protocol::protocol_version;
using protocol::publish_answer;
using protocol::publish_packet;
using protocol::qos;
using protocol::reason_code;

namespace {

/// Whether a refusal would not look like a success to the client.
bool can_be_refused(const client_link& client, const publish_packet& in) {
  return client.version() == protocol_version::mqtt_5_0
         || in.qos == qos::at_most_once;
}

/// `protocol::check_publish`, and the limits that only some listeners have.
publish_answer check_packet(const session& owner, const publish_packet& in,
                            bool allowed) {
  using way = publish_answer::way;
  const auto& client = owner.link();
  const auto& limits = client.limits();
  auto answer = protocol::check_publish(
    in,
    {limits.max_qos_allowed, limits.retain_available, limits.delayed_enable,
     limits.max_topic_levels, owner.client_id()},
    allowed);
  if (answer.what != way::direct)
    return answer;
  if (client.mount_size() + answer.topic.size() > mounted_topic_max) {
    answer.what =
      client.version() == protocol_version::mqtt_5_0 ? way::refuse : way::close;
    answer.reason = reason_code::topic_name_invalid;
  } else if (client.scope().options().strict_topics
             && protocol::has_disallowed_code_point(in.topic)) [[unlikely]] {
    answer.what = can_be_refused(client, in) ? way::refuse : way::close;
    answer.reason = reason_code::topic_name_invalid;
  }
  return answer;
}

/// Copies what the packet says about its message. With most members given, the
/// compiler does not clear the result first.
[[gnu::always_inline]] inline protocol::message_options
describe_message(session& owner, const publish_packet& in,
                 std::string_view topic, bool is_delayed) {
  const auto& received = owner.here().received_now();
  protocol::message_options made{.topic = topic,
                                 .payload = in.payload,
                                 .properties = in.properties,
                                 .qos = in.qos,
                                 .retain = in.retain,
                                 .received_at = received.at,
                                 .received_part =
                                   is_delayed ? std::uint8_t{0} : received.part,
                                 .publisher = owner.hash()};
  // Copying an optional that was just written in two parts stalls the CPU.
  if (const auto otherwise = owner.link().limits().message_expiry_interval;
      in.message_expiry_interval || otherwise != 0xFFFF'FFFF)
    made.message_expiry_interval =
      protocol::expiry_of(in.message_expiry_interval, otherwise);
  return made;
}

/// Makes a message of the client, with its Response Topic mounted.
/// @param shard  is `shard_position::none` on the direct path.
message_ptr message_of(const client_link& client,
                       protocol::message_options& made,
                       const publish_packet& in, const protocol::frame& as_read,
                       std::uint16_t shard) {
  auto& on = client.here();
  if (shard != shard_position::none) {
    if (made.qos != qos::at_most_once || client.limits().offline_qos0)
      on.shared().stamp(made, on.clock().next_acceptance());
  } else if (auto& blocks = on.reads(); blocks.may_lend()) {
    // The message does not outlive the turn, unless somebody keeps it.
    protocol::borrow(made, in, as_read, client.version(), blocks.current());
  }
  auto message = protocol::message::make(made);
  if (client.mount_size() != 0)
    message = mount_response_topic(client.tenant_name(), std::move(message));
  return message;
}

std::shared_ptr<const devices::requester> requester_of(session& owner,
                                                       bool has_rule) {
  auto sender = std::make_shared<devices::requester>();
  if (owner.link().account().device_login != 0)
    sender->device = owner.client_id();
  sender->tenant = owner.link().tenant_name();
  sender->has_rule = has_rule;
  return sender;
}

} // namespace

// ---- accepting -------------------------------------------------------------

reason_code client_publisher::on_publish(
  session& owner, const publish_packet& in, const protocol::frame& as_read,
  bool allowed, device_publication device, const protocol::message* hooked) {
  auto& numbers = owner.here().numbers();
  const auto checked = check_packet(owner, in, allowed);
  if (checked.what == publish_answer::way::close)
    return checked.reason;
  count(numbers.messages_received);
  if (in.qos == qos::at_most_once)
    count(numbers.qos0_received);
  else if (const auto result = check_identifier(owner, in))
    return *result;
  if (checked.what == publish_answer::way::refuse) {
    if (device.has_failed_rewrite)
      return refuse_unstored(owner, in, reason_code::topic_name_invalid);
    if (checked.reason != reason_code::not_authorized)
      return refuse_unstored(owner, in, checked.reason);
    count(numbers.publish_auth_error);
    return refuse(owner, in, checked.reason);
  }
  if (device.is_request) [[unlikely]]
    return request(owner, in, checked, device.has_rule);
  return publish(owner, in, checked, as_read, device.is_unmounted, hooked);
}

[[gnu::always_inline]] inline std::optional<reason_code>
client_publisher::check_identifier(session& owner, const publish_packet& in) {
  using arrival = inbound_messages::arrival;
  auto& numbers = owner.here().numbers();
  auto seen = arrival::fresh;
  if (in.qos == qos::exactly_once) {
    count(numbers.qos2_received);
    seen = inbound(owner).classify(in.packet_identifier, in.digest);
  } else {
    count(numbers.qos1_received);
    if (inbound_ && !inbound_->has_room())
      seen = arrival::too_many;
  }
  switch (seen) {
  case arrival::fresh:
    return std::nullopt;
  case arrival::repeated:
    count(numbers.qos2_duplicates);
    carry_out(owner, inbound_->repeat(in.packet_identifier));
    return reason_code::success;
  case arrival::too_early:
    // A takeover that ends the session does not wait for `holds_back`. The
    // message is neither published nor acknowledged.
    count(numbers.accepted_refused);
    return reason_code::success;
  case arrival::too_many: // [MQTT-3.3.4-7]
    break;
  }
  count(numbers.publish_quota);
  count(numbers.accepted_refused);
  client_events::publish_refused(owner.link(), in,
                                 reason_code::receive_maximum_exceeded);
  return reason_code::receive_maximum_exceeded;
}

[[gnu::always_inline]] inline reason_code
client_publisher::publish(session& owner, const publish_packet& in,
                          const publish_answer& checked,
                          const protocol::frame& as_read, bool is_unmounted,
                          const protocol::message* hooked) {
  auto& on = owner.here();
  auto& client = owner.link();
  const bool is_delayed = checked.delay_seconds != 0;
  std::string room;
  const std::string_view topic =
    client.mount_size() == 0 || is_unmounted
      ? checked.topic
      : client.mount().add_to_publication(checked.topic,
                                          in.retain || is_delayed, room);
  auto made = describe_message(owner, in, topic, is_delayed);
  const auto& to = on.router().match(made.topic);
  std::string origin;
  // A rule may exist when a delayed message is due.
  if (to.ruled || to.streamed || is_delayed || is_unmounted) {
    origin = hooked != nullptr
               ? std::string{hooked->origin()}
               : origin_of(on, client, in.dup,
                           is_unmounted ? client.tenant_name() : "");
    made.origin = origin;
  }
  if (to.validated) [[unlikely]]
    if (const auto why = validate_publish(on, client, in, made.topic, origin))
      return refuse_invalid(owner, in, *why);
  publisher_facts from{.client = &owner,
                       .retainer_enable = client.limits().retainer_enable,
                       .is_durable = owner.is_durable()};
  if (!shards().empty())
    from.is_behind_others =
      inbound_->pending().waits_in(on.shard_of_topic(made.topic));
  if (in.qos != qos::at_most_once)
    from.is_exempt = owner.exempts_reply(made.topic, in);
  if (hooked != nullptr) [[unlikely]] {
    // The log keeps the promise to the publisher, and that to the subscribers.
    made.qos = hooked->qos();
    from.needs_log = made.qos != in.qos;
  }
  const auto answer = publish_message(
    on, {made.topic, in.qos, in.retain, in.dup, false, checked.delay_seconds},
    from, to,
    [&](const publish_answer& way, std::uint16_t shard)
      __attribute__((always_inline)) {
        auto message = message_of(client, made, in, as_read, shard);
        client_events::publish_accepted(client, *message, in, shard, way.logged,
                                        to);
        return message;
      },
    [&](shard::publish_command& command, const publish_answer& way,
        std::uint16_t shard) { await(owner, in, command, way.once, shard); });
  if (answer.what == publish_answer::way::refuse)
    return refuse_unstored(owner, in, answer.reason);
  if (answer.what == publish_answer::way::direct) {
    if (on.router().defers_direct())
      has_deferred_ = true;
    if (answer.reason == reason_code::success)
      on.clock().routed();
    acknowledge(owner, in, answer.reason);
  }
  return reason_code::success;
}

reason_code client_publisher::request(session& owner, const publish_packet& in,
                                      const publish_answer& checked,
                                      bool has_rule) {
  auto& on = owner.here();
  auto& client = owner.link();
  const auto topic = checked.topic;
  if (topic == devices::renewal_topic) {
    request_certificate(client, in.payload);
    count(on.numbers().accepted_routed);
    acknowledge(owner, in, reason_code::success);
    return reason_code::success;
  }
  if (on.validates(topic))
    if (const auto why = validate_publish(on, client, in, topic))
      return refuse_invalid(owner, in, *why);
  const publisher_facts from{
    .client = &owner,
    .is_durable = owner.is_durable(),
    .is_exempt = on.shared().disk_full.load(std::memory_order_relaxed)
                 && owner.exempts_reply(topic, in)};
  const auto& to = on.router().match(topic);
  const auto answer = publish_message(
    on, {topic, in.qos, false, in.dup, true, checked.delay_seconds}, from, to,
    [&](const publish_answer&, std::uint16_t shard) {
      const auto origin =
        to.ruled ? origin_of(on, client, in.dup, client.tenant_name()) : "";
      protocol::message_options made;
      made.topic = topic;
      made.payload = devices::request_payload(in.payload);
      made.qos = in.qos;
      made.received_at = on.received_now().at;
      made.publisher = owner.hash();
      made.origin = origin;
      auto message = protocol::message::make(made);
      client_events::publish_accepted(client, *message, in, shard, true, {});
      return message;
    },
    [&](shard::publish_command& command, const publish_answer& way,
        std::uint16_t shard) {
      command.requester = requester_of(owner, has_rule);
      await(owner, in, command, way.once, shard);
    });
  if (answer.what == publish_answer::way::refuse)
    return refuse_unstored(owner, in, answer.reason);
  client.charge({.device = devices::parse_topic(topic).device});
  return reason_code::success;
}

void client_publisher::acknowledge(session& owner, const publish_packet& in,
                                   reason_code reason) {
  if (in.qos == qos::at_most_once)
    return;
  auto& on = owner.here();
  count(on.numbers().acked_direct);
  if (in.qos == qos::exactly_once) {
    carry_out(owner, inbound_->answer(in.packet_identifier, in.digest, reason));
    return;
  }
  on.clock().acknowledged(on.now() - owner.link().gate_wait());
  owner.link().send_ack(packet_type::puback, in.packet_identifier, reason);
}

// ---- refusing --------------------------------------------------------------

reason_code client_publisher::refuse(session& owner, const publish_packet& in,
                                     reason_code reason, bool closes) {
  auto& numbers = owner.here().numbers();
  client_events::publish_refused(owner.link(), in, reason);
  count(numbers.publish_error);
  // MQTT 3 has no way to say no: the message is acknowledged and not
  // delivered (MQTT 3.1.1 [MQTT-3.3.5-2]).
  const auto told =
    can_be_refused(owner.link(), in) ? reason : reason_code::success;
  count(numbers.accepted_refused);
  acknowledge(owner, in, told);
  return closes ? reason : reason_code::success;
}

reason_code client_publisher::refuse_unstored(session& owner,
                                              const publish_packet& in,
                                              reason_code reason) {
  if (can_be_refused(owner.link(), in))
    return refuse(owner, in, reason);
  count(owner.here().numbers().accepted_refused);
  return reason; // An acknowledgement would be a lie.
}

reason_code client_publisher::refuse_invalid(session& owner,
                                             const publish_packet& in,
                                             const validation_refusal& why) {
  if (!why.is_judged && !can_be_refused(owner.link(), in))
    return refuse_unstored(owner, in, reason_code::payload_format_invalid);
  // Without an acknowledgement, the client would repeat it after each CONNECT.
  return refuse(owner, in, reason_code::payload_format_invalid,
                why.disconnects);
}

// ---- questions about a packet ----------------------------------------------

bool client_publisher::needs_no_shard(session& owner,
                                      const publish_packet& in) const {
  auto& on = owner.here();
  if (on.shared().clustered() || !shards().empty() || in.retain
      || in.qos == qos::exactly_once || in.topic.empty()
      || in.topic.starts_with('$'))
    return false;
  if (const auto* const rules = rewrites_of(owner.link().scope()))
    if (const auto made =
          rules->of_publication(in.topic, rewritten_client(owner.link()));
        made && !made->topic.empty())
      return false;
  std::string room;
  const auto& to = on.router().match(owner.link().mount().add(in.topic, room));
  return !to.ruled && !to.durable_group
         && !(to.durable && (in.qos != qos::at_most_once || on.keeps_qos0()));
}

bool client_publisher::is_repeated(const publish_packet& in) const {
  return in.qos == qos::exactly_once && inbound_
         && inbound_->classify(in.packet_identifier, in.digest)
              == inbound_messages::arrival::repeated;
}

} // namespace troupe::actors
