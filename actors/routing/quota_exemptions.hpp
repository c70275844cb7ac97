#pragma once
// Decides which messages are stored in spite of a quota or a full disk.

#include <cstddef>
#include <string_view>

namespace troupe::protocol {
class client_session;
struct publish_packet;
} // namespace troupe::protocol

namespace troupe::actors {

class routing_reactor;
class reply_credit;
struct routing_shared;

/// Whether a quota or a full disk may refuse any message. It takes no lock.
bool is_short_of_space(const routing_shared& node);

/// Whether a message that a backlog waits for needs an exemption and gets one.
/// @param bytes  of its payload and properties
bool exempts_reply(routing_reactor& on, std::string_view topic,
                   std::size_t bytes);
/// The same for the message of a client, which pays with its credit.
bool exempts_reply(routing_reactor& on, std::string_view topic,
                   const protocol::publish_packet& in,
                   protocol::client_session& publisher, reply_credit& credit);

/// Whether the events for rules need an exemption, as nobody can repeat them.
bool exempts_events(routing_shared& node);

/// Renews the reserves of the quotas that are met again. Call it once a second.
void renew_reply_reserves(routing_shared& node);

} // namespace troupe::actors
