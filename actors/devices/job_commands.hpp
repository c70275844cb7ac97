#pragma once
// The commands of one step of a job.

#include "actors/devices/device_store.hpp"
#include "devices/job.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

/// A shard's number, and what it has done for a job.
using job_in_shard = std::pair<std::uint16_t, devices::job_progress>;

/// The most devices in one command, which occupies a reactor while it is
/// applied. Each device may get the job's document, and the shard reads all its
/// open executions. So a large document or many jobs make the commands smaller.
/// @param open_jobs  the number of jobs that may have open executions.
inline std::size_t job_batch_size(const devices::job& subject,
                                  std::size_t open_jobs) noexcept {
  constexpr std::size_t notified_bytes_max = std::size_t{1} << 20;
  constexpr std::size_t read_executions_max = 2'048;
  constexpr std::size_t devices_min = 8;
  const auto fitting =
    std::min(notified_bytes_max / (subject.document.size() + 1),
             read_executions_max / std::max<std::size_t>(open_jobs, 1));
  return std::clamp(fitting, devices_min, devices::change_items_max);
}

/// One step and its result. It goes on with the other shards if one fails.
struct job_step {
  std::size_t batch_size = 0; ///< from `job_batch_size`
  bool has_more = false;      ///< Another step can follow at once.
  std::optional<base::error> failure{};

  /// Notes the error of a failed call. @returns whether the call has succeeded
  template <class T>
  bool check(const base::result<T>& called) {
    if (!called)
      failure = called.error();
    return static_cast<bool>(called);
  }
  /// Whether the shard has accepted a change that has one outcome.
  bool is_applied(const base::result<devices::reply>& called) {
    return check(called) && !called->outcomes.empty()
           && (called->outcomes.front() == devices::outcome::done
               || called->outcomes.front() == devices::outcome::unchanged);
  }
};

} // namespace troupe::actors
