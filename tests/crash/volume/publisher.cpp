#include "tests/crash/volume/publisher.hpp"

#include <algorithm>

namespace troupe::volume {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t burst_max = 250;
constexpr auto pause_min = 50ms;
/// The identifiers are few, so that a packet which the broker handles late
/// meets a newer message with the same identifier.
constexpr std::uint64_t packet_ids = 4 * burst_max;

std::uint16_t packet_id_of(std::uint64_t number) {
  return static_cast<std::uint16_t>(number % packet_ids + 1);
}

} // namespace

publisher::publisher(client_context& shared, stream_checker& stream_judge,
                     std::size_t stream, double messages_per_second)
  : roaming_client(shared, stream_judge,
                   "volume-publisher" + std::to_string(stream), 0ms),
    stream_(stream),
    topic_(topic_of(stream)),
    messages_per_second_(messages_per_second),
    burst_at_(shared.now + std::chrono::milliseconds{shared.random() % 300}) {}

void publisher::publish(bool forced) {
  if (context.finishing || !in_flight_.empty()
      || (!forced && context.now < burst_at_))
    return;
  const std::chrono::duration<double> interval{static_cast<double>(burst_size_)
                                               / messages_per_second_};
  burst_at_ = std::max(burst_at_, context.now - 30s)
              + std::chrono::duration_cast<steady::duration>(interval);
  waiting_since_ = context.now;
  while (in_flight_.size() < burst_size_) {
    in_flight_.push_back({checker.publish(), stage::unsent});
    if (connected())
      send(in_flight_.back());
  }
}

std::vector<publisher_pause> publisher::pauses() const {
  auto all = pauses_;
  if (!in_flight_.empty())
    all.push_back({waiting_since_, context.now - waiting_since_});
  return all;
}

void publisher::on_connected(const bench::connack& connack) {
  burst_size_ = std::min<std::size_t>(burst_max, connack.receive_maximum);
  // [MQTT-4.4.0-1] and [MQTT-4.6.0-1]: same identifiers, same order.
  for (auto& message : in_flight_)
    send(message);
}

void publisher::send(outgoing& message) {
  const auto packet_id = packet_id_of(message.number);
  if (message.at == stage::finished)
    return;
  if (message.at == stage::released) {
    bench::append_ack(output, bench::first_byte::pubrel, packet_id);
    return;
  }
  const message_payload payload{stream_, message.number};
  const auto length = 2 + topic_.size() + 2 + 1 + sizeof payload; // below 128
  const int dup = message.at == stage::published ? 8 : 0;
  auto* at = output.extend(2 + length);
  at[0] = static_cast<std::uint8_t>(bench::first_byte::publish | dup
                                    | checker.qos() << 1);
  at[1] = static_cast<std::uint8_t>(length);
  bench::store_u16(at + 2, static_cast<std::uint16_t>(topic_.size()));
  at = std::copy(topic_.begin(), topic_.end(), at + 4);
  bench::store_u16(at, packet_id);
  at[2] = 0; // no properties
  std::memcpy(at + 3, &payload, sizeof payload);
  message.at = stage::published;
}

publisher::outgoing* publisher::find(std::uint16_t packet_id) {
  if (in_flight_.empty() || packet_id == 0 || packet_id > packet_ids)
    return nullptr;
  const auto first = packet_id_of(in_flight_.front().number);
  const auto index = (packet_id + packet_ids - first) % packet_ids;
  return index < in_flight_.size() ? &in_flight_[index] : nullptr;
}

void publisher::on_packet(std::uint8_t first_byte, bench::bytes_view body) {
  const auto packet_id = bench::load_u16(body.data());
  auto* message = find(packet_id);
  const auto accepting =
    checker.qos() == 1 ? bench::first_byte::puback : bench::first_byte::pubrec;
  if (message != nullptr && message->at == stage::published
      && first_byte == accepting) {
    const bool refused = body.size() > 2 && body[2] >= 0x80;
    if (refused)
      checker.refuse();
    else
      checker.acknowledge(message->number);
    message->at =
      refused || checker.qos() == 1 ? stage::finished : stage::released;
    send(*message);
  } else if (message != nullptr && message->at == stage::released
             && first_byte == bench::first_byte::pubcomp) {
    message->at = stage::finished;
  } else {
    violate("packet " + std::to_string(first_byte) + " with identifier "
            + std::to_string(packet_id) + " answers nothing");
    return;
  }
  if (context.now - waiting_since_ >= pause_min)
    pauses_.push_back({waiting_since_, context.now - waiting_since_});
  waiting_since_ = context.now;
  while (!in_flight_.empty() && in_flight_.front().at == stage::finished)
    in_flight_.pop_front();
}

} // namespace troupe::volume
