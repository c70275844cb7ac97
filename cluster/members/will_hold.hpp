#pragma once
// Gives the clients of lost nodes time to return before their Wills are sent.

#include <chrono>
#include <cstddef>

namespace troupe::actors {
class offline_shards;
} // namespace troupe::actors

namespace troupe::cluster::members {

/// Holds the Will of each session that has an owner, as a drain does: the Will
/// is published `hold` from now, unless its client has returned by then.
/// @returns the number of these Wills.
std::size_t hold_wills(actors::offline_shards& shards,
                       std::chrono::milliseconds hold);

} // namespace troupe::cluster::members
