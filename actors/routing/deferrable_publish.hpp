#pragma once
// Publications of the node itself that may wait for the shard's next entry.

#include "shard/command.hpp"

namespace troupe::actors {

/// Marks such a publication. It has no publisher, so its token is never echoed.
inline constexpr std::uint32_t deferrable_publish_token = 0xFFFF'FFFF;

inline shard::publish_command
deferrable_publish(protocol::message_ptr message) {
  shard::publish_command publish;
  publish.message = std::move(message);
  publish.token = deferrable_publish_token;
  return publish;
}

inline bool is_deferrable_publish(const shard::publish_command& publish) {
  return !publish.publisher && publish.token == deferrable_publish_token;
}

} // namespace troupe::actors
