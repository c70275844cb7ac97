#pragma once
// Notifications for hook servers. Each function is for the reactor's thread,
// and does nothing unless a server wants its hook.

#include "auth/hooks/hook_call.hpp"
#include "shard/command.hpp"

namespace troupe::actors {

class client_link;
class login;
class client_reactor;

void notify_connect(const client_link& client, const login& how,
                    const protocol::frame& packet);
void notify_refused(const client_link& client, const login& how,
                    protocol::reason_code why);
/// Reports the session, the connection and its CONNACK.
void notify_connected(const client_link& client, const login& how,
                      bool is_resumed);
/// Reports the end of the connection, and what becomes of its session.
/// @param is_left_to_shard  `notify_lost` will report the connection's end.
void notify_disconnected(const client_link& client, std::string_view reason,
                         bool ends_session, bool is_left_to_shard);
/// Speaks for a connection of `node`, which is empty for this node.
void notify_lost(client_reactor& on, std::string_view node,
                 const shard::presence_command& end);
/// Reports the end of a session without a connection.
void notify_offline_end(client_reactor& on, const auth::identity& who,
                        std::string_view reason);

/// Reports a SUBSCRIBE or an UNSUBSCRIBE, unless it is malformed.
void notify_request(const client_link& client, const protocol::frame& packet);
void notify_subscribed(const client_link& client,
                       protocol::subscription_request what,
                       protocol::qos granted);
void notify_unsubscribed(const client_link& client, std::string_view filter);

/// @param point  `message_delivered` or `message_acked`
void notify_delivery(auth::hooks::hook_point point, const client_link& receiver,
                     const protocol::message& message, protocol::qos level);

} // namespace troupe::actors
