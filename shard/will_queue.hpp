#pragma once
// Where a due Will waits for the hooks (ADR 57).

#include "devices/topics.hpp"
#include "shard/command.hpp"
#include "shard/state/shard_context.hpp"

namespace troupe::shard {

/// A target of the outbox that is no shard, so its commands hold up no others.
/// They are the Wills with `protocol::hook_mark_of`. The shard's leader answers
/// each, in order, with a `forward_command` from this number and of the same
/// sequence. That has the changed Will, or a command without effect.
/// The ends of lost connections wait here too, until the leader adds their
/// events.
inline constexpr std::uint16_t will_queue = 0xFFFF;

/// The shard that publishes a Will.
inline std::uint16_t shard_of_will(const publish_command& will,
                                   const shard_context& context) {
  const auto topic = will.message->topic();
  const auto& options = context.options;
  return will.requester
           ? shard_of(devices::parse_topic(topic).device, options.shards)
           : shard_of_topic(topic, options.shards, options.topic_keys);
}

} // namespace troupe::shard
