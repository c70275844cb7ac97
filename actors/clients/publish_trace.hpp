#pragma once
// The lines of traces about a client's PUBLISH. Call these functions only while
// the reactor is tracing.

#include "actors/routing/reactor.hpp"

namespace troupe::actors {

class client_link;

void trace_accepted_publish(reactor& on, client_link& client,
                            const protocol::message& what,
                            const protocol::publish_packet& in,
                            std::uint16_t shard, bool logged,
                            const match_result& to);
void trace_refused_publish(reactor& on, client_link& client,
                           const protocol::publish_packet& in,
                           protocol::reason_code why);

} // namespace troupe::actors
