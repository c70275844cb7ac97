#pragma once
// One function for each event of a client. It tells traces, the log, `$SYS`,
// the device's presence, rules and hook servers, so the code that causes an
// event knows none of them. All functions are for the client's reactor.

#include "actors/clients/connection/client_link.hpp"
#include "protocol/client_session.hpp"

#include <optional>

namespace troupe::actors {

class connection;
struct client_view;
struct ending;

/// Whether a CONNACK with this reason refuses the client's credentials.
constexpr bool is_authentication_failure(protocol::reason_code why) noexcept {
  return why == protocol::reason_code::not_authorized
         || why == protocol::reason_code::bad_user_name_or_password
         || why == protocol::reason_code::bad_authentication_method;
}

namespace client_events {

// ---- the connection --------------------------------------------------------

void connect_received(const client_link& client, const login& how,
                      const protocol::frame& packet);
/// @param by  the authenticator that has accepted the client
void authenticated(const connection& client, const login& how,
                   std::string_view by);
/// @param how  is null if the login is over.
/// @param cause  for operators
/// @param told  what the client may learn
void connect_refused(const connection& client, const login* how,
                     protocol::reason_code why, std::string_view cause,
                     std::string_view told, std::string_view authenticator);
/// The client has its session, and CONNACK is about to be written.
void session_granted(const client_link& client, bool session_present);
/// CONNACK may leave, because the automatic subscriptions are in force.
/// @param is_online  The claim is committed; otherwise `came_online` follows.
void connected(const connection& client, const login& how, bool session_present,
               bool is_online);
/// The claim that was granted early is committed, so other nodes would report
/// the client's end.
void came_online(const connection& client);
void taken_over(const client_link& client, bool by_clean_start);
/// Any connection ends, also one without a session.
void closed(const client_view& view, const ending& why);

/// What has become of the claim of a client that has had its CONNACK.
enum class claim_result : std::uint8_t { committed, uncommitted, lost };
/// A connection with a session ends. It follows `closed`.
void disconnected(const connection& client, const client_view& view,
                  const ending& why, claim_result claim, bool ends_session);
void pinged(const connection& client);

// ---- subscriptions ---------------------------------------------------------

/// A SUBSCRIBE or an UNSUBSCRIBE has arrived, and is not decoded yet.
void request_received(const client_link& client, const protocol::frame& packet);
/// One filter has been granted or refused.
void subscribe_answered(const client_link& client,
                        const protocol::subscription_request& asked,
                        protocol::reason_code answer, bool is_new,
                        protocol::user_properties_view properties);
void unsubscribe_requested(const client_link& client, std::string_view filter);
/// @param had  the QoS of the removed subscription
void unsubscribed(const client_link& client, std::string_view filter,
                  protocol::qos had, protocol::user_properties_view properties);

// ---- packets and messages --------------------------------------------------

/// @param by  the source that has decided; empty if the answer was cached
/// @param earlier_by  the source of a cached answer, if it is known
void authorized(const client_view& view, const auth::request& what,
                auth::decision answer, std::string_view by,
                std::string_view earlier_by = {});
/// Whether `authorized` has an observer, which needs cached answers too.
inline bool is_authorization_observed(const client_reactor& on) noexcept {
  return on.has_any(by_traces | observer(rule_event::authorization));
}
void publish_refused(const client_link& client,
                     const protocol::publish_packet& in,
                     protocol::reason_code why);
/// The client will not get the message.
/// @param client_id  of the session, which a closed link no longer knows
void delivery_dropped(const client_link& client, const protocol::message& what,
                      protocol::drop_reason why, shard_position position,
                      std::string_view client_id);

// Each message passes the following events. They test one mask, and leave the
// rest to a function that is not inlined.
namespace observed {
void packet_received(const client_link& client, const protocol::frame& in);
void packet_sent(const client_link& client, protocol::packet_type type,
                 std::uint16_t packet_identifier,
                 std::span<const protocol::reason_code> reasons);
void publish_accepted(const client_link& client, const protocol::message& what,
                      const protocol::publish_packet& in, std::uint16_t shard,
                      bool logged, const match_result& to);
void message_sent(const client_link& client, const protocol::message& what,
                  const protocol::delivery& how);
void delivery_step(const client_link& client, std::string_view step,
                   const protocol::message& what, std::string_view cause,
                   shard_position position, std::optional<std::size_t> queued);
void ack_received(const client_link& client, protocol::client_session& state,
                  const protocol::ack_packet& in);
} // namespace observed

inline void packet_received(const client_link& client,
                            const protocol::frame& in) {
  if (client.here().has_any(by_traces)) [[unlikely]]
    observed::packet_received(client, in);
}
/// A packet other than PUBLISH and CONNACK has been encoded.
inline void packet_sent(const client_link& client, protocol::packet_type type,
                        std::uint16_t packet_identifier,
                        std::span<const protocol::reason_code> reasons) {
  if (client.here().has_any(by_traces)) [[unlikely]]
    observed::packet_sent(client, type, packet_identifier, reasons);
}
/// @param shard  is `shard_position::none` on the direct path.
inline void publish_accepted(const client_link& client,
                             const protocol::message& what,
                             const protocol::publish_packet& in,
                             std::uint16_t shard, bool logged,
                             const match_result& to) {
  if (client.here().has_any(by_traces)) [[unlikely]]
    observed::publish_accepted(client, what, in, shard, logged, to);
}
inline void message_sent(const client_link& client,
                         const protocol::message& what,
                         const protocol::delivery& how) {
  if (client.here().has_any(by_traces | observer(rule_event::message_delivered)
                            | observer(hook_point::message_delivered)))
    [[unlikely]]
    observed::message_sent(client, what, how);
}
/// A step on the way of a message to this client, which only traces show.
/// @param queued  the length of the queue that the message enters
inline void delivery_step(const client_link& client, std::string_view step,
                          const protocol::message& what, std::string_view cause,
                          shard_position position,
                          std::optional<std::size_t> queued = {}) {
  if (client.here().has_any(by_traces)) [[unlikely]]
    observed::delivery_step(client, step, what, cause, position, queued);
}
/// Call it before `state` gets the packet. Only the first positive
/// acknowledgement of a message is an event.
inline void ack_received(const client_link& client,
                         protocol::client_session& state,
                         const protocol::ack_packet& in) {
  if (client.here().has_any(observer(rule_event::message_acked)
                            | observer(hook_point::message_acked))) [[unlikely]]
    observed::ack_received(client, state, in);
}

} // namespace client_events
} // namespace troupe::actors
