#pragma once
// How long a claim in a cluster can take a session from somebody.

#include "shard/records.hpp"

#include <chrono>
#include <string_view>

namespace troupe::actors {

/// How long the session's owner on another node has to hand over what is in
/// flight, while that node gives signs of life: its disk may be slow.
inline constexpr std::chrono::seconds owner_patience{3};

/// Few clients give up sooner and come to another node.
inline constexpr std::chrono::milliseconds claim_is_fresh{500};

/// Until when the claim of a client that is known to have waited is fresh: not
/// beyond the first moment at which its node may send it away.
/// @param claims_until  see `shared_state`.
constexpr shard::time_point
repeated_claim_is_fresh(shard::time_point claims_until) noexcept {
  return claims_until == shard::never ? shard::never
                                      : claims_until + claim_is_fresh;
}

/// Why a node without a lease makes no claim.
inline constexpr std::string_view missing_quorum = "the cluster has no quorum";
inline constexpr std::string_view faulty_disk =
  "the disk of this node is full or too slow";

/// @param disk_faulty  see `shared_state`.
constexpr std::string_view why_no_lease(bool disk_faulty) noexcept {
  return disk_faulty ? faulty_disk : missing_quorum;
}

} // namespace troupe::actors
