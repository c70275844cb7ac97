#pragma once
// Asks a shard whether it has already accepted a QoS 2 publication (ADR 10).

#include "shard/command.hpp"

#include <string_view>

namespace troupe::shard {

/// No client may publish to this topic.
inline constexpr std::string_view inbound_probe_topic = "$SYS/inbound-probe";

/// A probe publishes nothing. Its answer is `success` if the shard knows its
/// `inbound`, and otherwise `packet_identifier_not_found`.
inline bool is_inbound_probe(const publish_command& x) noexcept {
  return x.inbound && x.message->topic() == inbound_probe_topic;
}

} // namespace troupe::shard
