#include "devices/job_proposal.hpp"

#include "devices/job_window.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::devices {

namespace {
namespace proposals {

// Each `keeps_…` says whether `asked` is at least as strict as `approved`.

bool keeps_share(std::optional<std::uint32_t> asked,
                 std::optional<std::uint32_t> approved) {
  return !asked || (approved && *asked >= *approved);
}

bool keeps_rate(std::uint32_t asked, std::uint32_t approved) {
  return approved == 0 || (asked != 0 && asked <= approved);
}

/// The windows may have different offsets from UTC.
bool keeps_window(const std::optional<time_window>& asked,
                  const std::optional<time_window>& approved) {
  for (std::int64_t at_ms = 0; at_ms < 86'400'000; at_ms += 60'000)
    if (is_within(asked, at_ms) && !is_within(approved, at_ms))
      return false;
  return true;
}

bool keeps_abort(const std::optional<abort_threshold>& asked,
                 const std::optional<abort_threshold>& approved) {
  return !approved
         || (asked && asked->failed_share <= approved->failed_share
             && asked->min_ended <= approved->min_ended);
}

void set_safeguards(job& subject, const job_safeguards& safeguards) {
  // The old window may have closed before the job's driver has noticed it.
  if (subject.window && subject.window != safeguards.window)
    subject.withdraw_offers();
  subject.advance_share = safeguards.advance_share;
  subject.per_minute = safeguards.per_minute;
  subject.window = safeguards.window;
  subject.abort_at = safeguards.abort_at;
}

job_safeguards approved_safeguards(const job& subject) {
  return subject.approval.safeguards.value_or(safeguards_of(subject));
}

bool was_reviewed(const job_approval& approval) {
  return approval.safeguards || approval.earlier
         || !approval.approved_by.empty() || !approval.first_approvers.empty();
}

/// Until the first approval, a job is its author's draft. Any other editor
/// could approve their own change.
bool edits_own_draft(const job& subject, const person_list& by) {
  auto authors = subject.approval.requesters;
  add_persons(authors, by);
  return !was_reviewed(subject.approval) && !has_proposal(subject)
         && authors == subject.approval.requesters
         && by.empty() == authors.empty();
}

job_proposal open_proposal(const job& subject) {
  return has_proposal(subject)
           ? *subject.approval.proposal
           : job_proposal{.safeguards = safeguards_of(subject)};
}

base::result<void> sign(job_proposal& proposal, const person_list& by) {
  if (by.empty())
    return base::error{base::error_kind::forbidden,
                       "this change needs an approval, and the creator of the "
                       "API key is unknown; ask for it as a dashboard user"};
  add_persons(proposal.proposers, by);
  return {};
}

std::string percent_text(std::uint32_t share) {
  auto text = std::to_string(share / 100);
  if (share % 100 != 0)
    text.append(".").append(std::to_string(share / 10 % 10));
  if (share % 10 != 0)
    text.append(std::to_string(share % 10));
  return text;
}

/// Returns all settings, each with its value as `to`.
std::vector<proposed_change> describe(const job_safeguards& safeguards,
                                      std::uint16_t stage) {
  std::vector<proposed_change> settings;
  const auto add = [&settings](std::string_view name, bool is_on,
                               std::string value) {
    settings.push_back({.setting = name});
    if (is_on)
      settings.back().to = std::move(value);
  };
  const auto threshold = safeguards.abort_at.value_or(abort_threshold{});
  add("window", safeguards.window.has_value(),
      print_window(safeguards.window.value_or(time_window{})));
  add("per_minute", safeguards.per_minute != 0,
      std::to_string(safeguards.per_minute));
  add("advance_percent", safeguards.advance_share.has_value(),
      percent_text(safeguards.advance_share.value_or(0)));
  add("failed_percent", safeguards.abort_at.has_value(),
      percent_text(threshold.failed_share));
  add("min_ended", safeguards.abort_at.has_value(),
      std::to_string(threshold.min_ended));
  add("stage", true, std::to_string(stage + 1));
  return settings;
}

} // namespace proposals
} // namespace

job_safeguards safeguards_of(const job& subject) {
  return {subject.advance_share, subject.per_minute, subject.window,
          subject.abort_at};
}

bool is_subject_to_approval(const job& subject) noexcept {
  return subject.approval.status != approval_status::none
         && subject.approval.status != approval_status::exempt;
}

bool has_proposal(const job& subject) {
  const auto& proposal = subject.approval.proposal;
  return proposal && !subject.has_ended()
         && (proposal->stage > subject.stage
             || proposal->safeguards != safeguards_of(subject));
}

base::result<void> hold_looser_settings(const job& before, job& edited,
                                        const person_list& by) {
  edited.approval.proposal.reset();
  if (!is_subject_to_approval(before) || proposals::edits_own_draft(before, by))
    return {};
  const auto approved = proposals::approved_safeguards(before);
  const auto asked = safeguards_of(edited);
  auto applied = safeguards_of(before);
  auto proposal = proposals::open_proposal(before);
  bool loosens = false;
  const auto decide = [&](auto member, auto keeps) {
    if (asked.*member == applied.*member)
      return;
    proposal.safeguards.*member = asked.*member;
    if (keeps(asked.*member, approved.*member))
      applied.*member = asked.*member;
    else
      loosens = true;
  };
  decide(&job_safeguards::advance_share, &proposals::keeps_share);
  decide(&job_safeguards::per_minute, &proposals::keeps_rate);
  decide(&job_safeguards::window, &proposals::keeps_window);
  decide(&job_safeguards::abort_at, &proposals::keeps_abort);
  if (loosens)
    if (auto known = proposals::sign(proposal, by); !known)
      return known;

  auto next = before;
  next.description = edited.description;
  next.version = edited.version;
  proposals::set_safeguards(next, applied);
  if (proposals::was_reviewed(next.approval))
    next.approval.safeguards = approved;
  next.approval.proposal = std::move(proposal);
  if (!has_proposal(next))
    next.approval.proposal.reset();
  edited = std::move(next);
  return {};
}

base::result<void> advance_or_propose(job& subject, std::uint16_t from,
                                      const job_survey& survey,
                                      const person_list& by) {
  assert(is_subject_to_approval(subject));
  auto advanced = subject;
  if (auto possible = advance_job(advanced, from); !possible)
    return possible;
  // A stage that ends by hand is a pilot too.
  const auto share =
    proposals::approved_safeguards(subject).advance_share.value_or(whole_share);
  if (has_passed_stage(subject, survey, share)) {
    subject = std::move(advanced);
    return {};
  }
  auto proposal = proposals::open_proposal(subject);
  if (auto known = proposals::sign(proposal, by); !known)
    return known;
  proposal.stage = advanced.stage;
  subject.approval.proposal = std::move(proposal);
  return {};
}

void apply_proposal(job& subject) {
  const auto proposal = proposals::open_proposal(subject);
  assert(proposal.stage < subject.stages.size());
  subject.approval.proposal.reset();
  if (proposal.safeguards != safeguards_of(subject))
    ++subject.version;
  proposals::set_safeguards(subject, proposal.safeguards);
  if (proposal.stage > subject.stage) {
    subject.stage = proposal.stage;
    subject.reason.clear();
  }
}

std::vector<proposed_change> proposed_changes(const job& subject) {
  const auto proposal = proposals::open_proposal(subject);
  const auto current =
    proposals::describe(safeguards_of(subject), subject.stage);
  auto changes = proposals::describe(proposal.safeguards,
                                     std::max(proposal.stage, subject.stage));
  for (std::size_t i = 0; i < changes.size(); ++i)
    changes[i].from = current[i].to;
  std::erase_if(changes,
                [](const proposed_change& one) { return one.from == one.to; });
  return changes;
}

} // namespace troupe::devices
