#pragma once
// The peer messages of a feed as bytes: `feed.capnp`. Any thread.

#include "actors/feed/feed_messages.hpp"
#include "shard/record_error.hpp"
#include "shard/time_base.hpp"

#include <cstdint>
#include <span>
#include <string>

namespace troupe::actors {

std::string encode_feed_request(const feed_request& request);
std::string encode_feed_frame(const feed_frame& frame,
                              const shard::time_base& times);
std::string encode_publication_batch(const publication_batch& batch,
                                     const shard::time_base& times);

/// @throws shard::record_error  if the message is cut short or damaged.
publication_batch decode_publication_batch(std::span<const std::uint8_t> bytes,
                                           const shard::time_base& times);
/// @throws shard::record_error  if the message is cut short or damaged.
feed_request decode_feed_request(std::span<const std::uint8_t> bytes);
/// @throws shard::record_error  if the message is cut short or damaged.
feed_frame decode_feed_frame(std::span<const std::uint8_t> bytes,
                             const shard::time_base& times);

} // namespace troupe::actors
