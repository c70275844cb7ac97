#include "actors/clients/connection/end_reasons.hpp"

#include "base/ascii.hpp"
#include "protocol/codec.hpp"

#include <algorithm>
#include <array>
#include <cstdio>

namespace troupe::actors {

using protocol::reason_code;

namespace {

/// A setting of MQTT that the listener may have of its own.
std::string limit_name(const listener_state& of, bool own,
                       std::string_view name) {
  return own ? setting_of(of, name) : "mqtt." + std::string{name};
}

std::string in_seconds(std::chrono::milliseconds time) {
  std::array<char, 32> room{};
  std::snprintf(room.data(), room.size(), "%g s",
                static_cast<double>(time.count()) / 1'000);
  return room.data();
}

} // namespace

std::string word_of(reason_code why) {
  switch (why) { // those that EMQX has other words for
  case reason_code::success:
    return "normal";
  case reason_code::keep_alive_timeout:
    return "keepalive_timeout";
  case reason_code::administrative_action:
    return "kicked";
  case reason_code::session_taken_over:
    return "takenover";
  default:
    break;
  }
  auto made = base::lower_case(protocol::to_string(why));
  std::ranges::replace_if(
    made, [](char c) { return c == ' ' || c == '-'; }, '_');
  return made;
}

std::string setting_of(const listener_state& of, std::string_view name) {
  return "listeners." + std::string{of.options().kind_name()} + '.'
         + of.options().name + '.' + std::string{name};
}

std::string after_time(std::string_view what, std::chrono::milliseconds time,
                       std::string_view setting) {
  return std::string{what} + ": " + std::string{setting} + " is "
         + in_seconds(time);
}

std::string beyond(std::string_view what, std::uint64_t value,
                   std::string_view setting, std::uint64_t allowed) {
  return std::string{what} + ": " + std::to_string(value) + ", and "
         + std::string{setting} + " allows " + std::to_string(allowed);
}

std::string answer_word_of(reason_code answer) {
  if (answer == reason_code::bad_user_name_or_password)
    return "bad_username_or_password";
  return answer == reason_code::success ? "success" : word_of(answer);
}

std::string wrong_frame(reason_code why, protocol::bytes_view in,
                        const listener_state& of) {
  if (why != reason_code::packet_too_large)
    return "malformed packet: its type or length is not valid in MQTT";
  const auto most = of.mqtt().max_packet_size;
  std::uint64_t size = 0;
  std::size_t at = 1;
  for (unsigned shift = 0; at < in.size() && shift < 28; shift += 7, ++at) {
    size |= std::uint64_t{in[at] & 0x7FU} << shift;
    if (in[at] < 0x80) {
      ++at;
      break;
    }
  }
  return beyond("too large a packet, in bytes", size + at,
                limit_name(of, of.options().limits.max_packet_size.has_value(),
                           "max_packet_size"),
                most);
}

std::string wrong_publish(reason_code why, const listener_state& of) {
  const auto& limits = of.mqtt();
  const auto& own = of.options().limits;
  switch (why) {
  case reason_code::receive_maximum_exceeded:
    return "more QoS 1 and 2 messages in flight than "
           + limit_name(of, own.receive_maximum.has_value(), "receive_maximum")
           + " (" + std::to_string(limits.receive_maximum)
           + ") or mqtt.max_awaiting_rel ("
           + std::to_string(limits.max_awaiting_rel) + ") allows";
  case reason_code::qos_not_supported:
    return "PUBLISH with a higher QoS than "
           + limit_name(of, own.max_qos_allowed.has_value(), "max_qos_allowed")
           + " (" + std::to_string(limits.max_qos_allowed) + ") allows";
  case reason_code::retain_not_supported:
    return "PUBLISH with RETAIN, but "
           + limit_name(of, own.retain_available.has_value(),
                        "retain_available")
           + " is false";
  case reason_code::topic_name_invalid:
    if (limits.rewrites)
      return "PUBLISH with a topic that is not valid, before or after "
             "rewrite.rules";
    if (of.options().strict_topics)
      return "PUBLISH with a topic that is too long, or has a control "
             "character or non-character while "
             + setting_of(of, "strict_topics") + " is true";
    [[fallthrough]];
  default:
    return "refused PUBLISH: " + std::string{protocol::to_string(why)};
  }
}

std::string silent_client(std::uint16_t keep_alive, const listener_state& of) {
  const auto factor = of.mqtt().keepalive_multiplier;
  const std::chrono::milliseconds allowed{
    static_cast<std::int64_t>(1'000.0 * keep_alive * factor)};
  std::array<char, 32> times{};
  std::snprintf(times.data(), times.size(), "%g", factor);
  return "Keep Alive timeout: no packet for " + in_seconds(allowed) + ", "
         + times.data() + " times (mqtt.keepalive_multiplier) the client's "
         + std::to_string(keep_alive) + " s";
}

} // namespace troupe::actors
