#pragma once
// Reads the devices of a job's stages from one shard, page by page.

#include "actors/devices/device_store.hpp"
#include "devices/job_selection.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::actors {

/// Devices of a stage, and the cursor behind them.
struct job_candidates {
  std::vector<std::string> names{};
  devices::job_cursor next{};
  std::vector<std::size_t> open_jobs{}; ///< see `job_step::fit`
  std::vector<std::string> groups{};

  void add(const devices::device& selected) {
    names.push_back(selected.name);
    groups.push_back(selected.settings.group);
    open_jobs.push_back(selected.open_jobs.size());
  }
};

/// Serves one job, and borrows its arguments. It blocks.
class candidate_reader {
public:
  candidate_reader(device_shared& node, const device_store& store)
    : node_(node),
      store_(store) {}

  /// A listed device may be in the target's index too, and then comes twice.
  /// @param limit  the most devices that are examined.
  base::result<job_candidates> read(const devices::job& subject,
                                    std::uint16_t shard,
                                    const devices::job_cursor& cursor,
                                    std::size_t limit);
  /// Removes the names that have an execution of the job.
  base::result<void> drop_queued(const devices::job& subject,
                                 std::vector<std::string>& names) const;
  /// Frees the memory of the selections.
  void clear() noexcept { selections_.clear(); }

private:
  base::result<job_candidates>
  read_listed(const devices::job& subject, std::uint16_t shard,
              const devices::job_cursor& cursor,
              const devices::stage_selection& selection,
              std::size_t limit) const;
  base::result<job_candidates>
  read_indexed(const devices::job& subject, std::uint16_t shard,
               const devices::job_cursor& cursor,
               const devices::stage_selection& selection,
               std::size_t limit) const;

  device_shared& node_;
  const device_store& store_;
  devices::selection_cache selections_;
};

} // namespace troupe::actors
