#pragma once
// How a connection's start and end reach rules and `$SYS` (ADR 70).

#include "shard/command.hpp"

#include <string_view>

namespace troupe::actors {

class client_reactor;

/// Whether a connection of this client has to tell its shard of its start,
/// because somebody would miss its end after a crash.
bool must_announce(client_reactor& on, std::string_view client_id);

/// Completes the report of a connection that its shard has found lost.
/// @param node  that had the connection; empty: this one
void add_events_of_lost(client_reactor& on, std::string_view node,
                        shard::presence_command& end);

/// Lets the session's shard publish the events, unless they are outdated.
void publish_ordered(client_reactor& on, shard::presence_command&& report);
/// Publishes the events like other messages: for a single node, whose owners
/// never overlap, and for a client that does not count as online yet.
void publish_unordered(client_reactor& on, shard::presence_command&& report);

} // namespace troupe::actors
