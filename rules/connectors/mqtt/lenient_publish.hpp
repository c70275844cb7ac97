#pragma once
// Reads a PUBLISH that another broker should not have forwarded. Closing the
// connection would not help: the broker would send the same packet again.

#include "protocol/codec.hpp"
#include "rules/connectors/connector.hpp"

namespace troupe::rules::connectors {

struct received_publish {
  arrival message;
  std::uint16_t packet_identifier = 0;
};

/// Leaves out each invalid property and names it in `arrival::removed`. An
/// invalid Topic Name is made printable and named in `arrival::defect`.
/// @returns nullopt if the packet has no payload or identifier to go by.
std::optional<received_publish>
read_publish_leniently(const protocol::frame& packet,
                       protocol::protocol_version version);

} // namespace troupe::rules::connectors
