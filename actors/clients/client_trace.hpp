#pragma once
// The trace lines about a client's login, packets and access decisions. They
// are for the thread of `on`, and only while `event_loop::tracing`.

#include "actors/clients/login/login.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/observation/trace_rules.hpp"

#include <span>
#include <string_view>

namespace troupe::actors {

class routing_reactor;

/// The traces that follow this client.
trace_mask traces_of_client(routing_reactor& on, const auth::identity& who);
/// Begins a line with the client's names, address and listener.
trace_event client_trace_line(routing_reactor& on, const auth::identity& who,
                              std::string_view event);

void trace_connect(routing_reactor& on, const auth::identity& who,
                   const login& how);
void trace_cause(routing_reactor& on, const auth::identity& who,
                 std::string_view event, std::string_view cause);
void trace_refused(routing_reactor& on, const auth::identity& who,
                   protocol::reason_code why, std::string_view cause);
void trace_connected(routing_reactor& on, const auth::identity& who,
                     bool session_present);
void trace_in(routing_reactor& on, const auth::identity& who,
              const protocol::frame& in, protocol::protocol_version version);
void trace_out(routing_reactor& on, const auth::identity& who,
               protocol::packet_type type, std::uint16_t packet_identifier,
               std::span<const protocol::reason_code> reasons);
/// @param by  the source that has decided; empty: it was known already.
void trace_decision(routing_reactor& on, const auth::identity& who,
                    const auth::request& what, auth::decision answer,
                    std::string_view by);

} // namespace troupe::actors
