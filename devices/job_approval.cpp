#include "devices/job_approval.hpp"

#include "base/secrets.hpp"
#include "devices/job_controller.hpp"
#include "devices/job_proposal.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cassert>
#include <exception>
#include <utility>

namespace troupe::devices {

namespace {

boost::json::value limit_to_json(device_limit limit) {
  return limit ? boost::json::value(*limit) : boost::json::value(nullptr);
}

device_limit limit_from_json(const boost::json::value& value) {
  if (value.is_null())
    return std::nullopt;
  return boost::json::value_to<std::uint64_t>(value);
}

/// The keys of all tenants may come from `troupe ctl` or from a file, and one
/// tenant's jobs must not use up the limit of another.
bool have_one_requester(const job_approval& left, const job_approval& right) {
  const bool has_one_tenant = left.requester_tenant == right.requester_tenant;
  if (left.requesters.empty())
    return has_one_tenant && right.requesters.empty();
  const auto& others = right.requesters;
  return std::any_of(left.requesters.begin(), left.requesters.end(),
                     [&](const std::string& one) {
                       return (has_one_tenant || one != ctl_person)
                              && std::find(others.begin(), others.end(), one)
                                   != others.end();
                     });
}

bool is_past_exemption_period(const job& subject, std::int64_t now_ms) {
  return subject.has_ended()
         && std::chrono::milliseconds{now_ms - subject.ended_at_ms}
              >= exemption_period;
}

base::error approval_conflict(const job& subject, const std::string& problem) {
  return {base::error_kind::conflict,
          "the job " + subject.name() + ' ' + problem};
}

void forget_approvers(job_approval& approval) {
  approval.first_approvers.clear();
  approval.approved_by.clear();
  approval.approved_at_ms = 0;
}

base::result<void> check_approver(const job& subject, const person_list& by) {
  if (by.empty())
    return base::error{base::error_kind::forbidden,
                       "only a dashboard user or troupe ctl can approve a job"};
  const auto& approval = subject.approval;
  const auto* common = common_person(by, approval.requesters);
  const char* deed = " has created it";
  if (common == nullptr && subject.awaits_approval()) {
    common = common_person(by, approval.first_approvers);
    deed = " has approved it already";
  }
  if (common == nullptr && has_proposal(subject)) {
    common = common_person(by, approval.proposal->proposers);
    deed = " has asked for its change";
  }
  if (common == nullptr)
    return {};
  return base::error{
    base::error_kind::forbidden,
    "a second person has to approve the job " + subject.name() + ", because "
      + *common + deed
      + "; an API key counts as whoever has set its rights, and so does a user "
        "whose password or role was set while approval was required"
      + (*common == by.front()
           ? ""
           : "; change your password, and let a third administrator or troupe "
             "ctl confirm your user")};
}

} // namespace

std::string to_record(const approval_rule& rule) {
  boost::json::object fields;
  fields["max_devices"] = limit_to_json(rule.max_devices);
  fields["proposed_max_devices"] = limit_to_json(rule.proposed_max_devices);
  fields["proposers"] = boost::json::value_from(rule.proposers);
  return boost::json::serialize(fields);
}

approval_rule approval_rule_from_record(std::string_view record) try {
  const auto fields = boost::json::parse(record);
  return {limit_from_json(fields.at("max_devices")),
          limit_from_json(fields.at("proposed_max_devices")),
          boost::json::value_to<person_list>(fields.at("proposers"))};
} catch (const std::exception&) {
  return {.max_devices = std::uint64_t{0}};
}

base::result<void> change_approval_rule(approval_rule& rule,
                                        device_limit wanted,
                                        const person_list& by) {
  const bool loosens =
    rule.max_devices && (!wanted || *wanted > *rule.max_devices);
  if (loosens && by.empty())
    return base::error{base::error_kind::forbidden,
                       "an API key cannot raise or remove the limit; two "
                       "administrators have to log in and ask for that"};
  const bool is_confirmed = !rule.proposers.empty()
                            && rule.proposed_max_devices == wanted
                            && common_person(rule.proposers, by) == nullptr;
  if (!loosens || is_confirmed) {
    rule = approval_rule{.max_devices = wanted};
  } else {
    rule.proposed_max_devices = wanted;
    rule.proposers = by;
  }
  return {};
}

std::uint64_t exempt_devices_of(const job& subject, std::int64_t now_ms) {
  if (is_past_exemption_period(subject, now_ms))
    return 0;
  const auto granted = subject.approval.exempt_devices;
  return subject.final_counts
           ? std::min(granted, totals_of(*subject.final_counts).total())
           : granted;
}

bool predates_rule(const job& subject, device_limit limit,
                   std::int64_t now_ms) {
  return limit && subject.approval.status == approval_status::none
         && !is_past_exemption_period(subject, now_ms);
}

bool counts_toward_limit(const job& subject, device_limit limit,
                         std::int64_t now_ms) {
  if (!predates_rule(subject, limit, now_ms))
    return exempt_devices_of(subject, now_ms) != 0;
  return !subject.final_counts || totals_of(*subject.final_counts).total() != 0;
}

bool count_together(const job& subject, const job& other) {
  return other.id != subject.id
         && have_one_requester(subject.approval, other.approval);
}

std::uint64_t exempt_devices_beside(const job& subject,
                                    const std::vector<job>& all,
                                    std::int64_t now_ms) {
  std::uint64_t sum = 0;
  for (const auto& other : all)
    if (count_together(subject, other))
      sum += exempt_devices_of(other, now_ms);
  return sum;
}

bool needs_count(const job& subject, device_limit limit) noexcept {
  const auto& approval = subject.approval;
  return limit
         && (approval.status == approval_status::none
             || (approval.status == approval_status::exempt
                 && *limit < approval.exempt_under));
}

void begin_count(job& subject, std::uint64_t executions) noexcept {
  auto& approval = subject.approval;
  if (approval.status == approval_status::none)
    approval.exempt_devices = executions;
  approval.status = approval_status::counting;
}

void conclude_count(job& subject, std::uint64_t count, device_limit limit,
                    std::uint64_t beside) {
  auto& approval = subject.approval;
  if (!approval.approved_by.empty() && count <= approval.devices) {
    approval.status = approval_status::approved;
    return;
  }
  forget_approvers(approval);
  approval.devices = count;
  approval.due_to_other_jobs = false;
  if (!limit) {
    approval.status = approval_status::none;
  } else if (count == 0 || count + beside <= *limit) {
    approval.status = approval_status::exempt;
    approval.exempt_devices = count;
    approval.exempt_under = *limit;
  } else {
    approval.status = approval_status::waiting;
    approval.due_to_other_jobs = count <= *limit;
  }
  if (!is_subject_to_approval(subject)) {
    apply_proposal(subject);
    approval.safeguards.reset();
  }
}

void conclude_roster(job& subject, const roster_count& counted,
                     device_limit limit, std::uint64_t beside) {
  auto& approval = subject.approval;
  assert(!counted.roster.empty());
  if (approval.roster.empty() || approval.approved_by.empty()) {
    conclude_count(subject, counted.devices, limit, beside);
    auto bound = is_subject_to_approval(subject) ? counted : roster_count{};
    approval.roster = std::move(bound.roster);
    approval.stage_sizes = std::move(bound.stage_sizes);
    approval.spare_devices = approval.devices - counted.devices;
    return;
  }
  if (counted.added == 0) { // The unapproved devices have left again.
    approval.status = approval_status::approved;
    return;
  }
  approval.earlier = earlier_approval{
    approval.roster,      approval.devices,        approval.first_approvers,
    approval.approved_by, approval.approved_at_ms, approval.stage_sizes};
  forget_approvers(approval);
  approval.status = approval_status::waiting;
  approval.roster = counted.roster;
  // The approver is shown the added devices, but not those that have left.
  auto& sizes = approval.stage_sizes;
  sizes.resize(counted.stage_sizes.size());
  for (std::size_t i = 0; i < sizes.size(); ++i)
    sizes[i] = std::max(sizes[i], counted.stage_sizes[i]);
  approval.devices = counted.devices;
  approval.added_devices = counted.added;
  approval.spare_devices = 0;
  approval.due_to_other_jobs = false;
}

bool needs_approver(const job& subject) {
  return subject.awaits_approval()
         || (subject.approval.status == approval_status::approved
             && has_proposal(subject));
}

std::string approval_code(const job& subject) {
  auto reviewed =
    subject.id + ' ' + std::to_string(subject.created_at_ms) + ' '
    + std::to_string(subject.version) + ' ' + std::to_string(subject.stage)
    + ' ' + std::to_string(subject.approval.devices) + subject.approval.roster;
  for (const auto& one : proposed_changes(subject))
    reviewed.append(" ").append(one.setting).append(one.to.value_or(""));
  return base::to_hex(base::view(base::sha256(reviewed))).substr(0, 12);
}

base::result<void> approve_job(job& subject, const approval_request& request) {
  auto& approval = subject.approval;
  if (!subject.has_ended() && approval.status == approval_status::counting)
    return approval_conflict(subject, "is counting its devices; try again when "
                                      "its status is awaiting_approval");
  if (!needs_approver(subject))
    return approval_conflict(subject, "does not wait for an approval");
  if (auto allowed = check_approver(subject, request.by); !allowed)
    return allowed;
  if (request.code != approval_code(subject))
    return approval_conflict(subject, "has another approval code, so it may "
                                      "have changed; review it again");
  const auto allowed_devices = request.max_devices.value_or(approval.devices);
  if (allowed_devices < approval.devices)
    return base::error{base::error_kind::invalid,
                       "max_devices has to be at least the job's "
                         + std::to_string(approval.devices) + " devices"};
  if (!subject.awaits_approval() && allowed_devices != approval.devices)
    return base::error{base::error_kind::invalid,
                       "the job's devices are approved already; approve its "
                       "change without max_devices"};
  // Either approver may be the unknown requester, so both allow one number.
  const bool is_first =
    subject.awaits_approval() && approval.requesters.empty()
    && (approval.first_approvers.empty() || allowed_devices > approval.devices);
  if (!approval.roster.empty())
    approval.spare_devices += allowed_devices - approval.devices;
  approval.devices = allowed_devices;
  if (is_first) {
    approval.first_approvers = request.by;
    return {};
  }
  approval.status = approval_status::approved;
  approval.exempt_devices = 0;
  approval.approved_by = request.by.front();
  approval.approved_at_ms = request.now_ms;
  approval.added_devices = 0;
  approval.earlier.reset();
  apply_proposal(subject);
  approval.safeguards = safeguards_of(subject);
  return {};
}

base::result<void> reject_changes(job& subject) {
  auto& approval = subject.approval;
  if (subject.has_ended() || (!approval.earlier && !has_proposal(subject)))
    return approval_conflict(subject,
                             "has no change that waits for an approval");
  approval.proposal.reset();
  if (!approval.earlier)
    return {};
  auto& earlier = *approval.earlier;
  approval.status = approval_status::approved;
  approval.roster = std::move(earlier.roster);
  approval.stage_sizes = std::move(earlier.stage_sizes);
  approval.devices = earlier.devices;
  approval.first_approvers = std::move(earlier.first_approvers);
  approval.approved_by = std::move(earlier.approved_by);
  approval.approved_at_ms = earlier.approved_at_ms;
  approval.added_devices = approval.spare_devices = 0;
  approval.leaves_out_others = true;
  approval.earlier.reset();
  return {};
}

void withdraw_approval(job& subject) {
  auto& approval = subject.approval;
  if (subject.has_ended())
    return;
  if (!approval.approved_by.empty())
    approval.status = approval_status::waiting;
  forget_approvers(approval);
  approval.earlier.reset();
}

std::string shown_reason(const job& subject) {
  if (!needs_approver(subject))
    return subject.reason;
  if (!subject.awaits_approval())
    return "a change of its safeguards needs a second person's approval"
           + (subject.reason.empty() ? "" : "; " + subject.reason);
  const auto& approval = subject.approval;
  const bool needs_two =
    approval.requesters.empty() && approval.first_approvers.empty();
  // The other jobs may be another tenant's, so they are not named or counted.
  return (needs_two ? "the creator of its API key is unknown, so two persons "
                      "have to approve its "
                    : "a second person has to approve its ")
         + std::to_string(approval.devices)
         + (approval.devices == 1 ? " device" : " devices")
         + (approval.added_devices == 0
              ? ""
              : "; its last approval does not cover "
                  + std::to_string(approval.added_devices) + " of them")
         + (has_proposal(subject) ? "; approving also loosens its safeguards"
                                  : "")
         + (approval.due_to_other_jobs ? "; its creator's other open or recent "
                                         "jobs count toward the limit too"
                                       : "");
}

std::string_view shown_status(const job& subject) noexcept {
  if (subject.awaits_approval())
    return "awaiting_approval";
  return name_of(subject.state);
}

} // namespace troupe::devices
