#pragma once
// The devices that a job's approval covers (ADR 60). All calls block.

#include "actors/devices/device_store.hpp"
#include "devices/job.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::actors {

using roster_entries = std::vector<devices::roster_entry>;

/// It may be repeated after an error.
base::result<void> write_roster(const device_store& store,
                                const std::string& job,
                                const roster_entries& entries);

/// Returns the entries whose device the job's roster lacks, or has in a later
/// stage.
base::result<roster_entries> find_unapproved(const device_store& store,
                                             const devices::job& subject,
                                             const roster_entries& wanted);

/// Erases one page of the job's rosters in a shard.
/// @param after  the position, which the call moves on; empty at first.
/// @returns whether no entry is left there.
base::result<bool> erase_rosters(const device_store& store,
                                 const std::string& job, std::uint16_t shard,
                                 std::string& after);

} // namespace troupe::actors
