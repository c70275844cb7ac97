#pragma once
// Counts the devices of a job's target, whatever stage they belong to.

#include "actors/devices/job_candidates.hpp"
#include "actors/devices/job_roster.hpp"
#include "devices/job_approval.hpp"

#include <cstdint>
#include <vector>

namespace troupe::actors {

/// Counts a target without a condition. It reads the counts of the registry and
/// the listed devices, so it is quick for any number of devices. It blocks.
base::result<std::uint64_t> count_target(device_shared& node,
                                         const device_store& store,
                                         const devices::job& subject);

/// Counts the target's devices that have no execution, by reading each of them.
/// It lists them in a new roster. Its positions are only in memory. It blocks.
class job_counter {
public:
  job_counter(device_shared& node, const device_store& store,
              const devices::job& subject);

  /// Reads the next page of each shard. It may be repeated after an error.
  /// @returns whether all shards are counted.
  base::result<bool> advance();
  const devices::roster_count& count() const noexcept { return count_; }

private:
  /// Changes nothing if it fails.
  base::result<void> read_page(std::uint16_t shard);

  const device_store& store_;
  devices::stage_finder stages_;
  devices::job job_; ///< has one stage with the whole target
  candidate_reader reader_;
  std::vector<devices::job_cursor> cursors_; ///< by shard
  devices::roster_count count_;
  /// A write that has failed may still be applied, so it is repeated unchanged.
  roster_entries unwritten_;
};

} // namespace troupe::actors
