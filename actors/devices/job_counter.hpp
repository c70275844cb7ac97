#pragma once
// Counts the devices of a job's target, whatever stage they belong to.

#include "actors/devices/job_candidates.hpp"

#include <cstdint>
#include <vector>

namespace troupe::actors {

/// Counts a target without a condition. It reads the counts of the registry and
/// the listed devices, so it is quick for any number of devices. It blocks.
base::result<std::uint64_t> count_target(shared_state& node,
                                         const device_store& store,
                                         const devices::job& subject);

/// Counts the target's devices that have no execution, by reading each of them.
/// Its positions are only in memory. It blocks.
class job_counter {
public:
  job_counter(shared_state& node, const device_store& store,
              devices::job subject);

  /// Reads the next page of each shard. It may be repeated after an error.
  /// @returns whether all shards are counted.
  base::result<bool> advance();
  std::uint64_t count() const noexcept { return count_; }

private:
  devices::job job_; ///< has one stage with the whole target
  candidate_reader reader_;
  std::vector<devices::job_cursor> cursors_; ///< by shard
  std::uint64_t count_ = 0;
};

} // namespace troupe::actors
