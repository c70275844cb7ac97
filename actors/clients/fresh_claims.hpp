#pragma once
// How long a claim in a cluster can take a session from somebody.

#include <chrono>

namespace troupe::actors {

/// Few clients give up sooner and come to another node.
inline constexpr std::chrono::milliseconds claim_is_fresh{500};

} // namespace troupe::actors
