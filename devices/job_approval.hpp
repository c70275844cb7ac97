#pragma once
// Decides when a job needs a second person, and who that can be (ADR 60).

#include "base/result.hpp"
#include "devices/job.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// The tenant follows this prefix in the key of a rule's record.
inline constexpr std::string_view approval_records = "devices/approval/";
/// The devices of an exempt job count for this long after the job has ended.
inline constexpr std::chrono::hours exemption_period{24};

/// A number of devices; nullopt: any number.
using device_limit = std::optional<std::uint64_t>;

/// The head office's rule applies to all jobs, and a tenant's to its own.
struct approval_rule {
  /// What one person's jobs may reach without an approval.
  device_limit max_devices{};
  /// A looser limit that waits for a second person, if `proposers` has any.
  device_limit proposed_max_devices{};
  person_list proposers{};

  friend bool operator==(const approval_rule&, const approval_rule&) = default;
};

std::string to_record(const approval_rule& rule);
/// A record that cannot be read lets no job through.
approval_rule approval_rule_from_record(std::string_view record);

/// A stricter limit takes effect at once. A looser one does when two persons
/// have asked for it.
/// @param by  is empty for an API key, which cannot loosen a rule.
base::result<void> change_approval_rule(approval_rule& rule,
                                        device_limit wanted,
                                        const person_list& by);

/// The devices that count against the requesters of a job that nobody approved.
std::uint64_t exempt_devices_of(const job& subject, std::int64_t now_ms);
/// Whether the job has begun without the rule that has this limit, and is open
/// or has ended recently. Its executions then count like exempt devices.
bool predates_rule(const job& subject, device_limit limit, std::int64_t now_ms);
/// Whether deleting an ended job would give its requesters more room.
bool counts_toward_limit(const job& subject, device_limit limit,
                         std::int64_t now_ms);
/// Whether these are two jobs of one person.
bool count_together(const job& subject, const job& other);
/// The sum over the other jobs that the requesters of `subject` have created.
std::uint64_t exempt_devices_beside(const job& subject,
                                    const std::vector<job>& all,
                                    std::int64_t now_ms);

/// Whether the job's devices have to be counted before it queues any more.
bool needs_count(const job& subject, device_limit limit) noexcept;
/// Sets the status `counting`.
/// @param executions  those that the job has so far.
void begin_count(job& subject, std::uint64_t executions) noexcept;
/// Ends the status `counting`.
/// @param count   the executions so far, plus the target's other devices.
/// @param beside  see `exempt_devices_beside`.
void conclude_count(job& subject, std::uint64_t count, device_limit limit,
                    std::uint64_t beside);

/// The result of a count that has written a roster.
struct roster_count {
  std::string roster{};
  std::uint64_t devices = 0; ///< the `count` of `conclude_count`
  /// The devices without an execution that the job's earlier roster lacks, or
  /// has in a later stage.
  std::uint64_t added = 0;
  std::vector<std::uint64_t> stage_sizes{};
};
/// Like `conclude_count`, but one added device ends an approval.
void conclude_roster(job& subject, const roster_count& counted,
                     device_limit limit, std::uint64_t beside);
/// The name of the roster that repeats the added devices of another one.
inline std::string additions_to(const std::string& roster) {
  return roster + '+';
}

/// Whether the job or its proposal waits for an approval.
bool needs_approver(const job& subject);

/// Changes with everything that an approver has reviewed.
std::string approval_code(const job& subject);

struct approval_request {
  std::string code{};
  person_list by{}; ///< The first one is the approver's own name.
  /// Leaves room for the target to grow; by default the count.
  std::optional<std::uint64_t> max_devices{};
  std::int64_t now_ms = 0;
};
/// Approves the job together with its proposal.
/// If the requester is unknown, the job still waits after the first approval.
base::result<void> approve_job(job& subject, const approval_request& request);
/// Discards the proposal and the added devices, so that the job continues as it
/// was approved. That loosens nothing, so it needs no second person.
base::result<void> reject_changes(job& subject);
/// For restored data, whose jobs the original cluster may have canceled since.
void withdraw_approval(job& subject);

/// The job's `reason`, or what its approval waits for.
std::string shown_reason(const job& subject);
/// The name of the job's state, or `awaiting_approval`.
std::string_view shown_status(const job& subject) noexcept;

} // namespace troupe::devices
