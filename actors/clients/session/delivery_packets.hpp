#pragma once
// The PUBLISH and PUBREL packets of the messages that are in flight.

#include "actors/clients/connection/client_link.hpp"
#include "protocol/client_session.hpp"

#include <vector>

namespace troupe::actors {

/// Call this when a PUBLISH or PUBREL with this identifier goes out.
inline void await_ack(client_link& to, protocol::client_session& delivery,
                      std::uint16_t packet_identifier) {
  if (delivery.retries()
      && delivery.note_written(packet_identifier, to.here().now()))
    to.here().housekeeping().resend_later(to.self());
}

/// How `x` goes out, without its Packet Identifier.
/// @param room  keeps the Subscription Identifiers if there are several.
[[gnu::always_inline]] inline protocol::delivery
delivery_of(const protocol::outbound& x, std::vector<std::uint32_t>& room) {
  protocol::delivery how;
  how.qos = x.qos;
  how.retain = x.retain;
  if (x.more_identifiers) {
    if (x.subscription_identifier != 0)
      room.push_back(x.subscription_identifier);
    room.insert(room.end(), x.more_identifiers->begin(),
                x.more_identifiers->end());
    how.subscription_identifiers = room;
  } else if (x.subscription_identifier != 0) {
    how.subscription_identifiers = {&x.subscription_identifier, 1};
  }
  return how;
}

inline void send_in_flight(client_link& to, protocol::client_session& delivery,
                           const protocol::client_session::in_flight& x,
                           bool again) {
  std::vector<std::uint32_t> identifiers;
  auto how = delivery_of(x.what, identifiers);
  how.dup = again; // [MQTT-3.3.1-1]
  how.packet_identifier = x.packet_identifier;
  await_ack(to, delivery, x.packet_identifier);
  to.send(*x.what.message, how);
}

inline void send_release(client_link& to, protocol::client_session& delivery,
                         std::uint16_t packet_identifier) {
  await_ack(to, delivery, packet_identifier);
  to.send_ack(protocol::packet_type::pubrel, packet_identifier,
              protocol::reason_code::success);
}

} // namespace troupe::actors
