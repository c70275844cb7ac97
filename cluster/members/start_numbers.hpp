#pragma once
// Which start numbers the replicated state lets a node use.
//
// Links compare whole start numbers. The state keeps only their low
// `shard::life_bits` bits, and orders them on a circle (`shard::is_before`).
// A new start must therefore be later in both orders.

#include "shard/client_ref.hpp"

#include <algorithm>
#include <cstdint>

namespace troupe::cluster::members {

inline constexpr std::uint64_t start_cycle = std::uint64_t{1}
                                             << shard::life_bits;
/// How far a node without data may be ahead of its stored start. The state
/// also refers to earlier starts, which must stay earlier on the circle.
inline constexpr std::uint64_t start_gap_max = 4'096;

/// Whether a node that has data may run with the start number `claimed`.
/// @param stored  the node's last start in the state, below `start_cycle`.
constexpr bool is_current_start(std::uint64_t claimed,
                                std::uint64_t stored) noexcept {
  return claimed >= stored
         && (claimed - stored) % start_cycle < start_cycle / 2;
}

/// Returns the lowest start number from `claimed` on that a node without data
/// may take. It is shortly after `stored` on the circle.
constexpr std::uint64_t next_free_start(std::uint64_t claimed,
                                        std::uint64_t stored) noexcept {
  const auto lowest = std::max(claimed, stored + 1);
  const auto gap = (lowest - stored - 1) % start_cycle;
  return gap < start_gap_max ? lowest : lowest + start_cycle - gap;
}

} // namespace troupe::cluster::members
