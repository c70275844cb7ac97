#pragma once
// Queues the executions of one job at its rate.

#include "actors/devices/job_candidates.hpp"
#include "actors/devices/job_commands.hpp"
#include "base/token_bucket.hpp"

#include <set>

namespace troupe::actors {

/// Each shard stores its cursor, so a queuer on another node can take over at
/// any time. It blocks.
class job_queuer {
public:
  job_queuer(shared_state& node, const device_store& store);

  /// Proposes at most one command to each of these shards.
  /// @param room  the most executions that the job may still create.
  /// @returns false if the target has more devices than that.
  bool queue(const devices::job& subject,
             const std::vector<job_in_shard>& shards, std::uint64_t room,
             job_step& step);

private:
  /// Reads the next devices that have no execution yet.
  base::result<job_candidates>
  read_candidates(const devices::job& subject, std::uint16_t shard,
                  const devices::job_cursor& cursor, job_step& step);
  /// The number of executions that the rate allows now.
  std::size_t allowance(const devices::job& subject);

  shared_state& node_;
  const device_store& store_;
  candidate_reader reader_;
  base::token_bucket rate_;
  /// The shards that have candidates. They are not read while the rate allows
  /// no execution.
  std::set<std::uint16_t> waiting_;
};

} // namespace troupe::actors
