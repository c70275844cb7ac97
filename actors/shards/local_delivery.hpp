#pragma once
// Effects of a shard on this node's clients, with or without a feed between.

#include "actors/shards/reactor.hpp"

#include <cstdint>
#include <string>

namespace troupe::actors {

/// Counts the result here, because the publisher's session may have ended.
void acknowledge_publish(reactor& on, client_ref publisher, publish_acked what);

/// Delivers to one live member of the group, or returns the message to `shard`.
/// @param message  is null for a recall.
void deliver_to_group(reactor& on, std::uint16_t shard,
                      const std::string& share_name, const std::string& filter,
                      const message_ptr& message, shard_position position,
                      std::uint32_t failures, const shard::lease_terms& terms);

/// Answers `record_board::put`. On the reactor of shard 0.
void answer_metadata_put(reactor& on, std::uint32_t token, bool done,
                         std::uint64_t revision);

} // namespace troupe::actors
