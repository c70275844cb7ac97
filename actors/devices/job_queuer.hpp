#pragma once
// Queues the executions of one job at its rate.

#include "actors/devices/job_candidates.hpp"
#include "actors/devices/job_commands.hpp"
#include "actors/devices/job_roster.hpp"
#include "base/token_bucket.hpp"

#include <set>

namespace troupe::actors {

/// Each shard stores its cursor, so a queuer on another node can take over at
/// any time. It blocks.
class job_queuer {
public:
  job_queuer(device_shared& node, const device_store& store);

  /// What the job's approval has kept from being queued.
  struct obstacles {
    bool lacks_room = false;
    /// The entries that the job's roster would need for its next devices.
    roster_entries unapproved{};
  };

  /// Queues the next few pages of these shards.
  /// @param room  the most executions that the job may still create.
  obstacles queue(const devices::job& subject,
                  const std::vector<job_in_shard>& shards, std::uint64_t room,
                  job_step& step);

private:
  /// Reads a page of each shard, and moves their cursors on. A shard whose next
  /// page has to wait is removed.
  std::vector<job_command> read_round(const devices::job& subject,
                                      std::vector<job_in_shard>& shards,
                                      std::uint64_t& room, obstacles& met,
                                      job_step& step);
  /// Reads the next devices that have no execution yet.
  base::result<job_candidates>
  read_candidates(const devices::job& subject, std::uint16_t shard,
                  const devices::job_cursor& cursor, job_step& step);
  /// Compares a page with the job's roster, and removes the names that the job
  /// leaves out.
  /// @returns false if the page has to wait.
  bool check_roster(const devices::job& subject, std::uint16_t stage,
                    std::vector<std::string>& names, obstacles& met,
                    job_step& step) const;
  /// The number of executions that the rate allows now.
  std::size_t allowance(const devices::job& subject);

  device_shared& node_;
  const device_store& store_;
  candidate_reader reader_;
  base::token_bucket rate_;
  /// The shards that have candidates. They are not read while the rate allows
  /// no execution.
  std::set<std::uint16_t> waiting_;
};

} // namespace troupe::actors
