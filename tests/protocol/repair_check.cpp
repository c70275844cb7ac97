#include "tests/protocol/repair_check.hpp"

#include "protocol/repair.hpp"
#include "tests/protocol/round_trip.hpp"

namespace troupe::test {

namespace {

using namespace protocol;

std::string_view as_chars(bytes_view in) {
  return {reinterpret_cast<const char*>(in.data()), in.size()};
}

/// Whether the client has sent all the fields that access depends on.
bool keeps_fields(const frame& sent, const frame& repaired,
                  protocol_version version) {
  const auto body = as_chars(sent.body);
  bool is_kept = sent.type() == repaired.type();
  // The length in front of a field counts too, so that no part of it passes.
  const auto find_field = [&](std::string_view field) {
    const std::string_view with_length{field.data() - 2, field.size() + 2};
    is_kept = is_kept && body.find(with_length) != std::string_view::npos;
  };
  if (repaired.type() == packet_type::connect) {
    const auto read = decode_connect(repaired, true).value();
    if (read.will) {
      find_field(read.will->topic);
      find_field(as_chars(read.will->payload));
    }
    if (read.password)
      find_field(as_chars(*read.password));
  } else if (repaired.type() == packet_type::publish) {
    const auto read = decode_publish(repaired, version).value();
    find_field(read.topic);
    is_kept = is_kept && body.ends_with(as_chars(read.payload))
              && (sent.flags() & 7) == (repaired.flags() & 7);
  } else if (repaired.type() == packet_type::subscribe) {
    for_each_subscription(
      decode_subscribe(repaired, version).value(),
      [&](const subscription_request& one) { find_field(one.filter); });
  } else if (repaired.type() == packet_type::unsubscribe) {
    for_each_filter(decode_unsubscribe(repaired, version).value(), find_field);
  }
  return is_kept;
}

std::string problem_of_repair(const frame& sent, protocol_version version) {
  const bool is_correct = next_frame(sent.whole(), no_packet_limit).has_value()
                          && is_decodable(sent, version);
  auto repaired = sent;
  byte_buffer room;
  if (repair_packet(repaired, version, room).empty()) {
    if (repaired.is_repaired || repaired.first_byte != sent.first_byte
        || as_chars(repaired.body) != as_chars(sent.body) || !room.empty())
      return "a packet has changed without a deviation";
    if (!is_correct && is_decodable(repaired, version))
      return "an incorrect packet is accepted without a deviation";
    return {};
  }
  if (is_correct)
    return "a correct packet has a deviation";
  if (repaired.size != sent.size || !is_decodable(repaired, version))
    return "a repaired packet is refused, or has another size in the input";
  if (!keeps_fields(sent, repaired, version))
    return "a repair has changed a topic, filter, payload or password";
  return round_trip_problem(repaired, version, sender::client);
}

} // namespace

std::string repair_problem(bytes_view in, protocol_version version) {
  while (true) {
    const auto cut = next_lenient_frame(in, no_packet_limit);
    if (!cut || !cut.value())
      return {};
    const auto& sent = *cut.value();
    if (auto bad = problem_of_repair(sent, version); !bad.empty())
      return bad;
    in = in.subspan(sent.size);
  }
}

} // namespace troupe::test
