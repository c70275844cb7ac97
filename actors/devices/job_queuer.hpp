#pragma once
// Queues the executions of one job at its rate.

#include "actors/devices/job_commands.hpp"
#include "base/token_bucket.hpp"
#include "devices/job_selection.hpp"

#include <optional>
#include <set>

namespace troupe::actors {

/// Each shard stores its cursor, so a queuer on another node can take over at
/// any time. It blocks.
class job_queuer {
public:
  job_queuer(shared_state& node, const device_store& store);

  /// Proposes at most one command to each of these shards.
  void queue(const devices::job& subject,
             const std::vector<job_in_shard>& shards, job_step& step);

private:
  /// The devices of a stage that have no execution yet, and the cursor behind
  /// them.
  struct candidates {
    std::vector<std::string> names{};
    devices::job_cursor next{};
    std::vector<std::size_t> open_jobs{}; ///< see `job_step::fit`

    void add(const devices::device& selected) {
      names.push_back(selected.name);
      open_jobs.push_back(selected.open_jobs.size());
    }
  };

  base::result<candidates>
  read_candidates(const devices::job& subject, std::uint16_t shard,
                  const devices::job_cursor& cursor,
                  const devices::stage_selection& selection,
                  job_step& step) const;
  base::result<candidates>
  read_listed(const devices::job& subject, std::uint16_t shard,
              const devices::job_cursor& cursor,
              const devices::stage_selection& selection,
              std::size_t limit) const;
  base::result<candidates>
  read_indexed(std::uint16_t shard, const devices::job_cursor& cursor,
               const devices::stage_selection& selection,
               std::size_t limit) const;
  /// The number of executions that the rate allows now.
  std::size_t allowance(const devices::job& subject);

  shared_state& node_;
  const device_store& store_;
  base::token_bucket rate_;
  devices::selection_cache selections_;
  /// The shards that have candidates. They are not read while the rate allows
  /// no execution.
  std::set<std::uint16_t> waiting_;
};

} // namespace troupe::actors
