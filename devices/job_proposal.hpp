#pragma once
// Decides which changes loosen a job, and holds them for an approval (ADR 60).

#include "base/result.hpp"
#include "devices/job_controller.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

job_safeguards safeguards_of(const job& subject);

/// Whether the job is approved, waits for that, or may turn out to need it.
bool is_subject_to_approval(const job& subject) noexcept;
/// Whether the job is open, and its proposal would still change it.
bool has_proposal(const job& subject);

/// Moves each setting of `edited` that is looser than the approved one into the
/// job's proposal. It fails if there is one, and `by` names no person.
base::result<void> hold_looser_settings(const job& before, job& edited,
                                        const person_list& by);
/// Begins the next stage if the stage `from` has succeeded as the approval
/// demands, and otherwise proposes that.
base::result<void> advance_or_propose(job& subject, std::uint16_t from,
                                      const job_survey& survey,
                                      const person_list& by);
/// Carries out the proposal, if the job has one.
void apply_proposal(job& subject);

/// Values are as operators write them, and nullopt is a setting that is off.
struct proposed_change {
  std::string_view setting{};
  std::optional<std::string> from{};
  std::optional<std::string> to{};
};
std::vector<proposed_change> proposed_changes(const job& subject);

} // namespace troupe::devices
