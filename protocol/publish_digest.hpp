#pragma once
// Tells the retransmission of a QoS 2 message from another message that has the
// same Packet Identifier.

#include <cstdint>

namespace troupe::protocol {

struct publish_packet;

/// The upper half covers the topic, RETAIN and the payload, and the lower half
/// the properties. A half that is 0 is unknown. Digests are stored, so their
/// calculation never changes.
using publish_digest = std::uint64_t;

/// Leaves out what a retransmission may change: DUP, the Topic Alias, the
/// Message Expiry Interval and the order of the properties.
/// @param packet  with its Topic Alias resolved
/// @param has_properties  false before MQTT 5
publish_digest digest_of(const publish_packet& packet,
                         bool has_properties) noexcept;

/// Whether the digests are known to be those of two messages.
constexpr bool differ(publish_digest a, publish_digest b) noexcept {
  const auto in = [a, b](publish_digest half) {
    return (a & half) != 0 && (b & half) != 0 && ((a ^ b) & half) != 0;
  };
  return in(0xFFFF'FFFF'0000'0000) || in(0xFFFF'FFFF);
}

} // namespace troupe::protocol
