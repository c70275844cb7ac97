#pragma once
// Origins for messages that rules may read.

#include "protocol/origin.hpp"

#include <string>

namespace troupe::actors {

class client_link;
class reactor;
struct shared_state;

/// Of what a client publishes now. On its reactor.
/// @param device_tenant  The client's tenant, if the topic is that of a device
///                       and so lacks the tenant's prefix.
std::string origin_of(reactor& on, const client_link& who, bool dup,
                      std::string_view device_tenant = {});
/// The Will of a client that logs in: a rule may be there when it is published.
protocol::message_ptr with_origin(reactor& on, const protocol::message& will,
                                  const client_link& who,
                                  std::string_view tenant);

// Any thread:

/// Of a message that this node receives or makes `now`, without its publisher.
protocol::origin new_origin(const shared_state& node, protocol::time_point now);
/// In milliseconds of the shards' time: the same on every node and after a
/// restart.
std::int64_t shard_ms(const shared_state& node, protocol::time_point at);
/// 32 hexadecimal digits, alike for a message and the events about it.
std::string message_id(const protocol::message& x, const protocol::origin& from,
                       std::int64_t received);

} // namespace troupe::actors
