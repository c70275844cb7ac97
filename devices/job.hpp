#pragma once
// A job as the cluster metadata stores it.

#include "devices/execution.hpp"
#include "devices/persons.hpp"
#include "devices/scoped_name.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// Shares count in hundredths of a percent.
inline constexpr std::uint32_t whole_share = 10'000;

/// The enabled devices that have the group and the kind and meet the condition,
/// if at least one of these is given, and in addition the listed devices.
struct job_target {
  std::string group{}; ///< an ID; it includes the groups below it
  std::string kind{};
  std::vector<std::string> names{};
  std::string where{}; ///< an SQL condition; empty: none

  friend bool operator==(const job_target&, const job_target&) = default;
};

/// The devices of the target that meet both conditions.
struct job_stage {
  std::vector<std::string> groups{}; ///< IDs; empty: any group
  std::uint32_t share = whole_share; ///< It includes all smaller shares.

  friend bool operator==(const job_stage&, const job_stage&) = default;
};

struct abort_threshold {
  std::uint32_t failed_share = whole_share;
  std::uint32_t min_ended = 1;

  friend bool operator==(const abort_threshold&,
                         const abort_threshold&) = default;
};

enum class approval_status : std::uint8_t {
  none,     ///< No rule has applied to the job.
  counting, ///< The job queues nothing until its devices are counted.
  exempt,   ///< The job is small enough to need no approval.
  waiting,
  approved,
};

/// The members of `job` that limit the harm of a faulty job, and may be edited.
struct job_safeguards {
  std::optional<std::uint32_t> advance_share{};
  std::uint32_t per_minute = 0;
  std::optional<time_window> window{};
  std::optional<abort_threshold> abort_at{};

  friend bool operator==(const job_safeguards&,
                         const job_safeguards&) = default;
};

/// A loosening that waits for a second person; see job_proposal.hpp.
struct job_proposal {
  person_list proposers{};
  job_safeguards safeguards{};
  std::uint16_t stage = 0; ///< is to begin, unless it has begun already

  friend bool operator==(const job_proposal&, const job_proposal&) = default;
};

/// The approval that a job returns to if its added devices are rejected.
struct earlier_approval {
  std::string roster{};
  std::uint64_t devices = 0;
  person_list first_approvers{};
  std::string approved_by{};
  std::int64_t approved_at_ms = 0;
  std::vector<std::uint64_t> stage_sizes{};

  friend bool operator==(const earlier_approval&,
                         const earlier_approval&) = default;
};

/// See job_approval.hpp.
struct job_approval {
  person_list requesters{};
  std::string requester_tenant{};
  approval_status status = approval_status::none;
  /// The last count, or a higher number that was approved. The job creates no
  /// more executions than this.
  std::uint64_t devices = 0;
  std::uint64_t exempt_devices = 0; ///< those that nobody has approved
  std::uint64_t exempt_under = 0;   ///< the rule's limit at that time
  /// The last count alone was within the limit, but not with the other jobs.
  bool due_to_other_jobs = false;
  /// Stands in for unknown `requesters`, so that two persons take part.
  person_list first_approvers{};
  std::string approved_by{}; ///< empty: no approval is in force
  std::int64_t approved_at_ms = 0;
  /// The devices that are approved, or are to be. Without a roster, only their
  /// number limits the job.
  std::string roster{};
  /// The roster's devices by stage. Those that leave a stage still count toward
  /// its `advance_share`, so that nobody can shrink a pilot.
  std::vector<std::uint64_t> stage_sizes{};
  std::uint64_t spare_devices = 0; ///< may still join the roster unseen
  std::uint64_t added_devices = 0; ///< that the last approval does not cover
  bool leaves_out_others = false;  ///< Devices outside the roster are skipped.
  std::optional<earlier_approval> earlier{};
  /// The loosest ones that need no new approval; nullopt: the job's own.
  std::optional<job_safeguards> safeguards{};
  std::optional<job_proposal> proposal{};

  friend bool operator==(const job_approval&, const job_approval&) = default;
};

struct job {
  static constexpr std::size_t document_bytes_max = std::size_t{32} << 10;

  // What the operator has asked for:
  std::string id{};     ///< once it is stored, a `scoped_name`
  std::string tenant{}; ///< empty: the head office, which reaches all devices
  std::string description{};
  job_target target{};
  std::string document = "{}";
  bool sets_desired = false; ///< see `job_plan::sets_desired`
  std::vector<job_stage> stages = std::vector<job_stage>(1);
  /// The share of a stage that has to succeed; nullopt: stages begin by hand.
  std::optional<std::uint32_t> advance_share = whole_share;
  std::uint32_t per_minute = 0; ///< 0: no limit
  std::optional<time_window> window{};
  std::optional<abort_threshold> abort_at{};
  std::uint32_t timeout_s = 0; ///< 0: none
  std::uint32_t retries = 0;
  std::uint64_t version = 1; ///< counts the operator's changes of the above

  // What shards need to sign the document's URLs:
  std::vector<file_link> files{};
  std::string file_url{};
  std::uint32_t url_lifetime_s = 3'600;

  // Its progress:
  job_approval approval{};
  job_state state = job_state::running;
  std::uint16_t stage = 0; ///< the last one that has begun
  std::string reason{};    ///< why it was aborted, or why it waits
  std::int64_t created_at_ms = 0;
  std::int64_t ended_at_ms = 0;
  /// Queued executions were hidden, so their devices have to be notified again.
  bool must_announce = false;
  /// The offers of earlier revisions are withdrawn. A record that is stored
  /// with 0 is read with its own revision here.
  std::uint64_t offer_revision = 0;
  bool cancels_running = false; ///< Executions in progress are canceled too.
  bool has_alarm = false;
  bool is_deleted = false; ///< The record stays until its rows are erased.
  /// The counts by stage, once the job has ended and has no open execution.
  std::optional<std::vector<stage_counts>> final_counts{};

  std::uint64_t revision = 0; ///< of its record; it is not stored in the value

  /// The ID that operators and devices use.
  std::string name() const { return std::string{plain_name(id)}; }
  bool is_in_last_stage() const noexcept {
    return stage + std::size_t{1} == stages.size();
  }
  /// Withdraws the offers that sessions have stored, and has the executions
  /// announced anew when they may start.
  void withdraw_offers() noexcept {
    must_announce = true;
    offer_revision = 0;
  }
  bool has_ended() const noexcept {
    return state != job_state::running && state != job_state::paused;
  }
  bool awaits_approval() const noexcept {
    return !has_ended() && approval.status == approval_status::waiting;
  }
  friend bool operator==(const job&, const job&) = default;
};

/// The state as operators read it, such as `running`.
std::string_view name_of(job_state state) noexcept;
std::optional<job_state> read_job_state(std::string_view name) noexcept;
std::string_view name_of(approval_status status) noexcept;

std::string job_record_key(std::string_view id);
std::string to_record(const job& subject);
/// Returns nullopt if the record cannot be read.
std::optional<job> job_from_record(std::string_view record,
                                   std::uint64_t revision);

job_plan to_plan(const job& subject);

} // namespace troupe::devices
