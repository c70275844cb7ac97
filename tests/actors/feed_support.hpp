#pragma once
// Values that the tests of the feed share.

#include "actors/feed/feed_codec.hpp"

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::test {

inline constexpr shard::time_point feed_start{std::chrono::hours{1}};
inline constexpr shard::time_base feed_times{feed_start, 1'700'000'000'000};

inline protocol::bytes_view feed_bytes(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

inline shard::message_ptr feed_message(std::string_view topic,
                                       std::string_view payload = "x") {
  protocol::message_options made;
  made.topic = topic;
  made.payload = feed_bytes(payload);
  made.qos = protocol::qos::at_least_once;
  made.received_at = feed_start;
  return protocol::message::make(made);
}

} // namespace troupe::test
