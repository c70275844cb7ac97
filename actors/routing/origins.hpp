#pragma once
// Origins for messages that rules may read. Any thread may call these.

#include "protocol/origin.hpp"

#include <string>

namespace troupe::actors {

struct routing_shared;

/// The Client Identifier that rules see, as in EMQX.
inline constexpr std::string_view http_publisher_id = "http_api";

/// Of a message that this node receives or makes `now`, without its publisher.
protocol::origin new_origin(const routing_shared& node,
                            protocol::time_point now);
/// In milliseconds of the shards' time: the same on every node and after a
/// restart.
std::int64_t shard_ms(const routing_shared& node, protocol::time_point at);
/// 32 hexadecimal digits, alike for a message and the events about it.
std::string message_id(const protocol::message& x, const protocol::origin& from,
                       std::int64_t received);

} // namespace troupe::actors
