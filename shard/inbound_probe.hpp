#pragma once
// Asks a shard which QoS 2 publications it has already accepted (ADR 10).

#include "shard/command.hpp"

#include <string_view>

namespace troupe::shard {

// No client may publish to these topics.
inline constexpr std::string_view inbound_survey_topic = "$SYS/inbound-survey";
inline constexpr std::string_view inbound_probe_topic = "$SYS/inbound-probe";

/// A survey publishes nothing, and is not acknowledged. Its answer lists all
/// Packet Identifiers that the shard has for the session in its `inbound`. It
/// is a `publish_command` so that it follows the session's earlier messages.
inline bool is_inbound_survey(const publish_command& x) noexcept {
  return x.inbound && x.message->topic() == inbound_survey_topic;
}

/// Only the logs of cluster version 10 have probes, which publish nothing.
inline bool is_inbound_probe(const publish_command& x) noexcept {
  return x.inbound && x.message->topic() == inbound_probe_topic;
}

} // namespace troupe::shard
