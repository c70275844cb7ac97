#pragma once
// Turns the packets of faulty firmware into packets that the decoders accept.
//
// A repair yields only what a conforming client could have asked for itself,
// and the same decoders and access checks follow, so it cannot grant a right.
// It never changes a Topic Name, a Topic Filter, a payload or a password.

#include "protocol/codec.hpp"
#include "protocol/deviation.hpp"

namespace troupe::protocol {

/// As `decode_variable_byte_integer`, but it need not be in its shortest form.
result<std::optional<variable_byte_integer>>
decode_padded_integer(bytes_view in) noexcept;

/// As `next_frame`, but the Remaining Length need not be in its shortest form.
/// The frame has to pass `repair_packet` before it is decoded.
result<std::optional<frame>>
next_lenient_frame(bytes_view in, std::size_t maximum_packet_size) noexcept;

/// Repairs a client's packet, and sets `frame::is_repaired`. A packet that is
/// correct, or that no repair makes acceptable, stays as it is.
/// @param version  of the connection; a CONNECT has its own.
/// @param room     must be empty. If the body changes, it is written here.
/// @returns the deviations that were repaired.
deviation_set repair_packet(frame& packet, protocol_version version,
                            byte_buffer& room);

/// Whether a server's decoder accepts this packet of a client.
bool is_decodable(const frame& packet, protocol_version version) noexcept;

} // namespace troupe::protocol
