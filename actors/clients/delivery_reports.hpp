#pragma once
// Tells traces, rules and the list of slow subscribers about deliveries. Call
// each function only while its observer is active.

#include "actors/routing/reactor.hpp"
#include "protocol/client_session.hpp"

#include <optional>

namespace troupe::actors {

class client_link;

/// Traces what becomes of a message on its way to this client.
/// @param queued  the length of the queue that the message enters.
void trace_outbound(const client_link& client, std::string_view event,
                    const protocol::message& what, std::string_view cause,
                    shard_position position,
                    std::optional<std::size_t> queued = {});
/// Tells rules if `in` is the first acknowledgement of `x`, which may be null.
void note_ack(client_link& client, const protocol::client_session::in_flight* x,
              const protocol::ack_packet& in);
/// Remembers a finished delivery if it took long.
void note_if_slow(reactor& on, const std::string& client_id,
                  const protocol::message& what);

} // namespace troupe::actors
