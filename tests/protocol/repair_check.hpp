#pragma once
// Checks what a lenient listener makes of any bytes.

#include "protocol/codec.hpp"

#include <string>

namespace troupe::test {

/// Repairs the packets of a client that `in` holds one behind the other.
/// @returns empty if exactly the refused packets were changed or refused again,
///          no topic, filter, payload or password has changed, and each result
///          passes the round trip; otherwise what went wrong.
std::string repair_problem(protocol::bytes_view in,
                           protocol::protocol_version version);

} // namespace troupe::test
