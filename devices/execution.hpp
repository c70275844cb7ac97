#pragma once
// A job and its executions, as a shard stores them.

#include "devices/device.hpp"
#include "devices/file_link.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

// The values of the enumerations are stored, so new ones are only appended.

enum class execution_status : std::uint8_t {
  queued,
  in_progress,
  succeeded,
  failed,
  rejected,
  timed_out,
  canceled,
  removed,
};
inline constexpr std::size_t execution_status_count = 8;

constexpr bool is_open(execution_status status) noexcept {
  return status <= execution_status::in_progress;
}

/// An attempt that has failed and was retried.
struct failed_attempt {
  execution_status status = execution_status::failed;
  std::int64_t ended_at_ms = 0;
  text_map details{};

  friend bool operator==(const failed_attempt&,
                         const failed_attempt&) = default;
};

/// One job on one device. A retry replaces it with the next `number`. Times are
/// milliseconds since 1970, and 0 means none.
struct execution {
  std::string job{};
  std::string device{};
  std::uint64_t device_id = 0; ///< the shard sets it to `device::id`
  std::uint16_t stage = 0;     ///< from 0
  execution_status status = execution_status::queued;
  std::uint32_t number = 1;
  std::uint64_t version = 1;
  std::int64_t queued_at_ms = 0;
  std::int64_t started_at_ms = 0;
  std::int64_t updated_at_ms = 0;
  /// The shard keeps a timer for it. It is in the future when it is set.
  std::int64_t timeout_at_ms = 0;
  std::int64_t timer_at_ms = 0; ///< The shard sets it, in its own time.
  text_map details{};
  std::vector<failed_attempt> earlier{};

  friend bool operator==(const execution&, const execution&) = default;
};

enum class job_state : std::uint8_t {
  running,
  paused,
  aborted,
  canceled,
  completed,
};

/// A part of each day. It passes midnight if it ends before it starts.
struct time_window {
  std::uint16_t start_minute = 0;
  std::uint16_t end_minute = 0;
  std::int16_t utc_offset_minutes = 0;

  friend bool operator==(const time_window&, const time_window&) = default;
};

/// A shard's copy of the parts of a job that its commands depend on.
struct job_plan {
  std::string id{};           ///< a `scoped_name`, as everywhere in a shard
  std::string tenant{};       ///< empty: devices of any tenant
  std::uint64_t revision = 0; ///< A lower one does not replace the copy.
  job_state state = job_state::running;
  std::string document{}; ///< a JSON object, with its `${file:NAME}`
  std::optional<time_window> window{};
  std::uint32_t timeout_s = 0; ///< 0: none
  std::uint32_t retries = 0;
  std::vector<file_link> files{};
  std::string file_url{}; ///< the base URL of the files
  std::uint32_t url_lifetime_s = 3'600;
  /// The document is merged into the desired state of each device's classic
  /// shadow, and the jobs topics do not show the executions.
  bool sets_desired = false;

  friend bool operator==(const job_plan&, const job_plan&) = default;
};

/// A roster lists the devices that one count of a job has found (ADR 60).
struct roster_entry {
  std::string roster{};
  std::string device{};
  std::uint16_t stage = 0; ///< the first one that may queue the device

  friend bool operator==(const roster_entry&, const roster_entry&) = default;
};

struct stage_counts {
  std::array<std::uint64_t, execution_status_count> by_status{};
  std::uint64_t retries = 0;  ///< the failed attempts that were retried
  std::uint64_t retrying = 0; ///< the open executions with a `number` above 1

  friend bool operator==(const stage_counts&, const stage_counts&) = default;
};

/// When a shard has canceled a job's open executions; 0: it has not. Their rows
/// and counts keep the open status until a command concerns their device.
struct job_cancellation {
  std::int64_t queued_at_ms = 0;
  std::int64_t running_at_ms = 0;

  std::int64_t at_ms(execution_status status) const noexcept {
    return status == execution_status::queued        ? queued_at_ms
           : status == execution_status::in_progress ? running_at_ms
                                                     : 0;
  }
  bool covers(execution_status status) const noexcept {
    return at_ms(status) != 0;
  }
  friend bool operator==(const job_cancellation&,
                         const job_cancellation&) = default;
};

/// The roster of the devices whose cancellation is stored even while they are
/// offline: a gateway waits for its notification, or `retrying` counts them.
inline constexpr std::string_view eager_roster = "eager";

/// What one shard has done for a job.
struct job_progress {
  std::uint64_t revision = 0; ///< of the shard's `job_plan`
  /// How far executions were queued. Only the job controller interprets it.
  std::string cursor{};
  std::vector<stage_counts> stages{}; ///< up to the last one with an execution
  job_cancellation cancellation{};
  bool has_eager_roster = false; ///< Jobs of earlier releases lack it.

  friend bool operator==(const job_progress&, const job_progress&) = default;
};

} // namespace troupe::devices
