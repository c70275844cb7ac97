#pragma once
// Decides when a job advances, is aborted, completes and is deleted.

#include "base/result.hpp"
#include "devices/job.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// Devices by the status of their latest execution.
struct execution_totals : stage_counts {
  void add(const stage_counts& counts) noexcept;

  std::uint64_t of(execution_status status) const noexcept {
    return by_status[static_cast<std::size_t>(status)];
  }
  std::uint64_t total() const noexcept;
  std::uint64_t open() const noexcept {
    return of(execution_status::queued) + of(execution_status::in_progress);
  }
  /// It includes the devices that wait for a retry, because a device that the
  /// job has broken never ends its retry.
  std::uint64_t failures() const noexcept;
};

execution_totals totals_of(const std::vector<stage_counts>& stages) noexcept;

/// The sum of what the shards report about a job.
class job_survey {
public:
  /// Afterwards, each shard is added once.
  explicit job_survey(const job& subject);

  /// @param progress  nullopt: the shard has no plan of the job yet.
  void add(const std::optional<job_progress>& progress);
  void add_silent_shard() noexcept { is_current_ = false; }

  /// One element for each stage of the job.
  const std::vector<execution_totals>& stages() const noexcept {
    return stages_;
  }
  const execution_totals& totals() const noexcept { return totals_; }
  /// Whether all shards have answered, and have the plan of the job's revision.
  bool is_current() const noexcept { return is_current_; }
  /// Whether every shard has queued all executions of the stage.
  bool has_queued(std::uint16_t stage) const noexcept {
    return is_current_ && stage < queued_stages_;
  }

private:
  std::uint64_t revision_;
  std::vector<execution_totals> stages_;
  execution_totals totals_{};
  bool is_current_ = true;
  std::size_t queued_stages_;
};

/// Whether executions are queued and announced now. A window opens a few
/// seconds late here, so that it is open by the clock of every shard.
bool is_rolling_out(const job& subject, std::int64_t now_ms) noexcept;

/// The open executions for which the next stage or the job's completion waits.
/// It is 0 if the job waits for anything else.
std::uint64_t awaited_devices(const job& subject, const job_survey& survey);

/// Whether the next stage would begin by itself with this `advance_share`.
bool has_passed_stage(const job& subject, const job_survey& survey,
                      std::uint32_t share);

/// Returns the job's next state, or nullopt if it stays as it is.
/// @param stall  becomes the job's `reason` while it has `awaited_devices`.
std::optional<job> next_job_state(const job& subject, const job_survey& survey,
                                  std::int64_t now_ms,
                                  std::string_view stall = {});

/// Ends a job that cannot go on, and gives it an alarm.
void abort_job(job& subject, std::string reason, std::int64_t now_ms);

// The actions of operators. They fail with `conflict` if the job's state does
// not allow them. Repeating any but `advance_job` has no effect.

base::result<void> pause_job(job& subject);
base::result<void> resume_job(job& subject);
/// @param from  the stage that has to be the current one.
base::result<void> advance_job(job& subject, std::uint16_t from);
/// An aborted job keeps its state, and loses its alarm.
base::result<void> cancel_job(job& subject, bool also_running,
                              std::int64_t now_ms);
base::result<void> delete_job(job& subject);

} // namespace troupe::devices
