#pragma once
// The lines of traces about the messages from and to a client. Call these
// functions only while the reactor is tracing.

#include "actors/clients/client_reactor.hpp"
#include "protocol/codec.hpp"

#include <optional>

namespace troupe::actors {

class client_link;

void trace_accepted_publish(const client_link& client,
                            const protocol::message& what,
                            const protocol::publish_packet& in,
                            std::uint16_t shard, bool logged,
                            const match_result& to);
void trace_refused_publish(const client_link& client,
                           const protocol::publish_packet& in,
                           protocol::reason_code why);
/// @param queued  the length of the queue that the message enters
void trace_outbound(const client_link& client, std::string_view event,
                    const protocol::message& what, std::string_view cause,
                    shard_position position,
                    std::optional<std::size_t> queued = {});
void trace_sent(const client_link& client, const protocol::message& what,
                const protocol::delivery& how);

} // namespace troupe::actors
