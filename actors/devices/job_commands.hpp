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

/// The most devices in one command. Each may get the job's document, so a large
/// document makes the commands smaller.
inline std::size_t job_batch_size(const devices::job& subject) noexcept {
  constexpr std::size_t notified_bytes_max = std::size_t{1} << 20;
  return std::clamp<std::size_t>(notified_bytes_max
                                   / (subject.document.size() + 1),
                                 1, devices::change_items_max);
}

/// The result of a step. A step goes on with the other shards if one fails.
struct job_step {
  bool has_more = false; ///< Another step can follow at once.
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
