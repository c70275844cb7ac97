#include "tests/crash/volume/subscriber.hpp"

#include "tests/crash/volume/publisher.hpp"

#include <algorithm>
#include <optional>

namespace troupe::volume {

namespace {

struct received_publish {
  std::uint16_t packet_id = 0;
  message_payload payload;
};

/// Decodes a PUBLISH of QoS 1 or 2 whose payload has the expected size.
std::optional<received_publish> decode_publish(bench::bytes_view body) {
  const std::size_t topic_end = 2U + bench::load_u16(body.data());
  if (body.size() < topic_end + 3)
    return std::nullopt;
  const auto properties = bench::load_variable_int(body.data() + topic_end + 2,
                                                   body.data() + body.size());
  const auto payload_at = topic_end + 2 + properties.size + properties.value;
  received_publish decoded;
  if (body.size() != payload_at + sizeof decoded.payload)
    return std::nullopt;
  decoded.packet_id = bench::load_u16(body.data() + topic_end);
  std::memcpy(&decoded.payload, body.data() + payload_at,
              sizeof decoded.payload);
  return decoded;
}

} // namespace

subscriber::subscriber(client_context& shared, stream_checker& stream_judge,
                       std::size_t stream)
  : roaming_client(shared, stream_judge,
                   "volume-subscriber" + std::to_string(stream),
                   std::chrono::seconds{3}),
    stream_(stream),
    unreleased_(65'536) {}

void subscriber::on_connected(const bench::connack& connack) {
  if (!connack.session_present)
    std::fill(unreleased_.begin(), unreleased_.end(), 0);
  if (subscribed_ && connack.session_present)
    return;
  // The broker stores exact filters and wildcard filters differently.
  const auto filter = topic_of(stream_) + (stream_ % 2 == 0 ? "" : "/#");
  bench::append_subscribe(output, bench::protocol_version::mqtt_5_0, 1,
                          {filter}, checker.qos());
}

void subscriber::on_packet(std::uint8_t first_byte, bench::bytes_view body) {
  const auto type = static_cast<bench::packet_type>(first_byte >> 4);
  if (type == bench::packet_type::publish) {
    on_publish(first_byte, body);
  } else if (type == bench::packet_type::pubrel) {
    const auto packet_id = bench::load_u16(body.data());
    unreleased_[packet_id] = 0;
    bench::append_ack(output, bench::first_byte::pubcomp, packet_id);
  } else if (type == bench::packet_type::suback
             && body.back() == checker.qos()) {
    subscribed_ = true;
  } else {
    violate("unexpected packet " + std::to_string(first_byte)
            + " that ends with " + std::to_string(body.back()));
  }
}

void subscriber::on_publish(std::uint8_t first_byte, bench::bytes_view body) {
  const auto message = decode_publish(body);
  if (!message || (first_byte >> 1 & 3) != checker.qos()) {
    violate("a PUBLISH has the wrong size or QoS");
    return;
  }
  bench::append_ack(output,
                    checker.qos() == 1 ? bench::first_byte::puback
                                       : bench::first_byte::pubrec,
                    message->packet_id);
  const auto number = message->payload.number;
  if (message->payload != message_payload{stream_, number}) {
    violate("the payload of message " + std::to_string(number) + " is damaged");
    return;
  }
  auto& waiting = unreleased_[message->packet_id];
  if (waiting == 0) {
    checker.receive(number);
    if (checker.qos() == 2)
      waiting = number;
  } else if (waiting != number) {
    // [MQTT-4.3.3-10] makes a client discard it, so the message is also lost.
    violate("message " + std::to_string(number)
            + " has the packet identifier of the unreleased message "
            + std::to_string(waiting));
  }
}

} // namespace troupe::volume
