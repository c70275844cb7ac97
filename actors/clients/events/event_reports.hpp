#pragma once
// Events for rules, with the columns that EMQX gives them. Each function is for
// the thread of `on`, and only while `routing_reactor::rules_want` its event.

#include "actors/clients/login/login.hpp"
#include "actors/observation/alarm_board.hpp"
#include "protocol/client_session.hpp"
#include "shard/command.hpp"

#include <string>
#include <string_view>

namespace troupe::actors {

class client_link;
class connection;
class client_reactor;
struct client_shared;

void report_delivered(client_reactor& on, const client_link& to,
                      const protocol::message& what, protocol::qos level);
void report_acked(client_reactor& on, const client_link& by,
                  const protocol::outbound& what,
                  const protocol::ack_packet& ack);
void report_refused(client_reactor& on, const client_link& who,
                    const protocol::publish_packet& what,
                    protocol::reason_code why);
void report_undelivered(client_reactor& on, const client_link& to,
                        std::string_view client_id,
                        const protocol::message& what,
                        protocol::drop_reason why);

// These three add their messages to the command.
void report_connected(client_reactor& on, const connection& who,
                      const login& how, shard::presence_command& start);
void report_disconnected(client_reactor& on, const connection& who,
                         std::string_view reason,
                         protocol::user_properties_view properties,
                         shard::presence_command& end);
/// Speaks for a connection that `node` has lost.
void report_lost(client_reactor& on, std::string_view node,
                 shard::presence_command& end);

void report_connack(client_reactor& on, const connection& who, const login& how,
                    protocol::reason_code answer);
void report_ping(client_reactor& on, const connection& who);
void report_authentication(client_reactor& on, const connection& who,
                           const login& how, protocol::reason_code answer);
/// @param by  who decided; empty: it was known already.
void report_authorization(client_reactor& on, const auth::identity& who,
                          const auth::request& what, auth::decision answer,
                          std::string_view by);
void report_subscribed(client_reactor& on, const client_link& who,
                       std::string_view filter, protocol::qos granted,
                       protocol::user_properties_view properties);
void report_unsubscribed(client_reactor& on, const client_link& who,
                         std::string_view filter, protocol::qos had,
                         protocol::user_properties_view properties);
/// Reports one filter of a SUBSCRIBE, whether it is granted or not.
void report_subscribe_request(client_reactor& on, const client_link& who,
                              const protocol::subscription_request& asked,
                              protocol::reason_code answer, bool is_new);
void report_unsubscribe_request(client_reactor& on, const client_link& who,
                                std::string_view filter);
/// @param who  needs only its names.
void report_terminated(client_reactor& on, const auth::identity& who,
                       std::string_view reason);

/// That it is raised or over, if a rule wants to know. Any thread.
void report_alarm(client_shared& node, const alarm& what);

} // namespace troupe::actors
