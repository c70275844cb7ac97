#pragma once
// The commands of one step of a job.

#include "actors/devices/device_store.hpp"
#include "devices/job.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

/// A silent shard delays each step by this time.
inline constexpr query_options job_queries{.timeout =
                                             std::chrono::milliseconds{2'000}};

/// A shard's number, and what it has done for a job.
using job_in_shard = std::pair<std::uint16_t, devices::job_progress>;

/// The most devices in one command, behind which messages wait while it is
/// applied. Each device may get the job's document, so a large one makes the
/// commands smaller, and so does the update of a shadow.
inline std::size_t job_batch_size(const devices::job& subject) noexcept {
  constexpr std::size_t notified_bytes_max = std::size_t{1} << 20;
  return std::min(notified_bytes_max / (subject.document.size() + 1),
                  devices::change_items_max / (subject.sets_desired ? 8 : 4));
}

/// One step and its result. It goes on with the other shards if one fails.
struct job_step {
  std::size_t batch_size = 0; ///< the devices to read for one command
  /// The `batch_size` that suits the devices of this step.
  std::size_t next_batch_size = devices::change_items_max;
  bool has_more = false; ///< Another step can follow at once.
  /// Nothing is left to do until the job, its progress or its window changes.
  bool is_waiting = false;
  std::optional<base::error> failure{};

  /// A shard reads all open executions of each device in a command, so devices
  /// with many jobs make the commands smaller.
  /// @param open_jobs  the number of open executions of each device.
  /// @returns how many of the first devices fit into one command.
  std::size_t fit(const std::vector<std::size_t>& open_jobs) noexcept {
    constexpr std::size_t read_executions_max = 2'048;
    constexpr std::size_t devices_min = 8;
    std::size_t count = 0;
    std::size_t read = 0;
    while (
      count < open_jobs.size()
      && (count < devices_min || read + open_jobs[count] < read_executions_max))
      read += open_jobs[count++] + 1;
    if (read != 0)
      next_batch_size =
        std::min(next_batch_size,
                 std::max(count * read_executions_max / read, devices_min));
    return count;
  }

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

struct job_command {
  shard_change change;
  bool moves_cursor = true;
  /// Nullopt if the command was not proposed.
  std::optional<base::result<devices::reply>> reply{};
};

/// Proposes rounds of at most one command for each shard, and reads the next
/// round while the shards apply one. It ends after a few rounds, and at an
/// empty round, a failure or a change of the job.
/// @returns the commands of all rounds in their order, without their changes.
std::vector<job_command>
apply_in_rounds(const device_shared& node, const device_store& store,
                const devices::job& subject,
                const std::function<std::vector<job_command>()>& read_round);

} // namespace troupe::actors
