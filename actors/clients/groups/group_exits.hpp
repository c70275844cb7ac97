#pragma once
// How a session and its messages leave shared groups.

#include "actors/clients/session/session_view.hpp"
#include "protocol/client_session.hpp"

namespace troupe::actors {

/// Leaves all groups, and frees the exclusive filters of a transient session.
/// @param is_ejected  the groups wait for the member's return.
void leave_groups(const session_view& member, bool is_ejected);
/// Gives the groups their messages back. These become settled in `delivery`, or
/// stay in its queue without a message.
/// @param ends  the session ends with its connection.
void hand_groups_over(const session_view& member,
                      protocol::client_session& delivery, bool ends);
/// Has the shard count a failed delivery of a group's message, which all
/// members may then be offered again.
void report_group_failure(client_reactor& on, protocol::outbound& x);
/// Has a group's shard bind a QoS 2 message to a transient session, so that not
/// even a crash gives it to another member [MQTT-4.8.2-5]. The session sends it
/// when `group_taken` comes.
void bind_to_member(const session_view& member,
                    protocol::client_session::in_flight& x);

} // namespace troupe::actors
