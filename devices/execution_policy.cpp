#include "devices/execution_policy.hpp"

#include "devices/desired_job.hpp"
#include "devices/job_messages.hpp"
#include "devices/job_offer.hpp"
#include "devices/scoped_name.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::devices {

namespace {

execution* find_execution_of(device_executions& executions,
                             std::string_view job_id) {
  for (auto& candidate : executions.all)
    if (candidate.job == job_id)
      return &candidate;
  return nullptr;
}

bool is_of_desired_job(const device_executions& executions,
                       const execution& subject) {
  const auto* plan = executions.plan_of(subject.job);
  return plan != nullptr && plan->sets_desired;
}

/// A request names a job without its tenant.
execution* find_named_execution(device_executions& executions,
                                std::string_view name) {
  for (auto& candidate : executions.all)
    if (plain_name(candidate.job) == name
        && !is_of_desired_job(executions, candidate))
      return &candidate;
  return nullptr;
}

bool is_startable(const device_executions& executions,
                  const execution& subject) {
  const auto* plan = executions.plan_of(subject.job);
  return plan != nullptr && may_start(*plan, executions.now_ms);
}

/// The executions that the device is told of. A queued one is hidden while it
/// may not start, because devices begin to work without asking first.
/// @param known_jobs  their executions are listed even if they are hidden.
pending_executions
pending_of(const device_executions& executions,
           std::span<const std::string_view> known_jobs = {}) {
  pending_executions pending;
  for (const auto& candidate : executions.all)
    if (candidate.status == execution_status::in_progress
        && !is_of_desired_job(executions, candidate))
      pending.push_back(&candidate);
  for (const auto& candidate : executions.all)
    if (candidate.status == execution_status::queued
        && (std::ranges::contains(known_jobs, candidate.job)
            || is_startable(executions, candidate)))
      pending.push_back(&candidate);
  return pending;
}

/// Remembers the pending executions before one job's execution changes, and
/// derives the notifications from the difference.
class pending_snapshot {
public:
  /// The device may have heard of the job before it was hidden, so its end is
  /// always reported.
  pending_snapshot(const device_executions& executions,
                   std::span<const std::string_view> jobs)
    : executions_(executions),
      before_(attempts_of(pending_of(executions, jobs))) {}
  pending_snapshot(const device_executions& executions, std::string_view job_id)
    : pending_snapshot(executions, std::span{&job_id, 1}) {}

  std::vector<answer> notifications(std::vector<answer> messages = {}) const {
    const auto pending = pending_of(executions_);
    const auto after = attempts_of(pending);
    const job_messages writer{executions_};
    if (!std::is_permutation(before_.begin(), before_.end(), after.begin(),
                             after.end()))
      messages.push_back(writer.notify(pending));
    if (next_of(before_) != next_of(after))
      messages.push_back(writer.notify_next(pending));
    return messages;
  }

private:
  using attempt = std::pair<std::string, std::uint32_t>; ///< job and number

  static std::vector<attempt> attempts_of(const pending_executions& pending) {
    std::vector<attempt> attempts;
    attempts.reserve(pending.size());
    for (const auto* one : pending)
      attempts.emplace_back(one->job, one->number);
    return attempts;
  }
  static attempt next_of(const std::vector<attempt>& attempts) {
    return attempts.empty() ? attempt{} : attempts.front();
  }

  const device_executions& executions_;
  std::vector<attempt> before_;
};

execution& append_execution(device_executions& executions, const job_plan& plan,
                            std::uint16_t stage) {
  auto& added = executions.all.emplace_back();
  added.job = plan.id;
  added.device = executions.device;
  added.stage = stage;
  added.queued_at_ms = added.updated_at_ms = executions.now_ms;
  return added;
}

void set_execution_status(execution& subject, execution_status status,
                          std::int64_t now_ms) {
  subject.status = status;
  subject.updated_at_ms = now_ms;
  ++subject.version;
  if (!is_open(status))
    subject.timeout_at_ms = 0;
}

/// The job's timeout counts from the start. A step's timeout can only be
/// earlier.
std::int64_t execution_deadline_ms(const device_executions& executions,
                                   const execution& subject,
                                   std::int64_t step_timeout_ms) {
  const auto* plan = executions.plan_of(subject.job);
  auto deadline =
    step_timeout_ms == 0 ? 0 : executions.now_ms + step_timeout_ms;
  if (plan != nullptr && plan->timeout_s != 0) {
    const auto overall =
      std::max(subject.started_at_ms + std::int64_t{plan->timeout_s} * 1'000,
               executions.now_ms + 1);
    deadline = deadline == 0 ? overall : std::min(deadline, overall);
  }
  return deadline;
}

void apply_device_report(const device_executions& executions,
                         execution& subject, execution_status status,
                         const job_payload& payload) {
  const bool starts = subject.status == execution_status::queued;
  if (starts)
    subject.started_at_ms = executions.now_ms;
  if (payload.details)
    subject.details = *payload.details;
  set_execution_status(subject, status, executions.now_ms);
  if (is_open(status) && (starts || payload.step_timeout_ms))
    subject.timeout_at_ms = execution_deadline_ms(
      executions, subject, payload.step_timeout_ms.value_or(0));
}

/// Replaces a failed execution by its retry, which is the newest in the queue.
/// That invalidates references to the executions.
void retry_if_allowed(device_executions& executions, execution& subject) {
  const auto* plan = executions.plan_of(subject.job);
  const bool has_failed = subject.status == execution_status::failed
                          || (subject.status == execution_status::rejected
                              && executions.retries_rejections)
                          || subject.status == execution_status::timed_out;
  if (!has_failed || plan == nullptr || subject.number > plan->retries
      || (plan->state != job_state::running
          && plan->state != job_state::paused))
    return;
  subject.earlier.push_back(
    {subject.status, executions.now_ms, std::exchange(subject.details, {})});
  subject.status = execution_status::queued;
  ++subject.number;
  subject.version = 1;
  subject.queued_at_ms = executions.now_ms;
  subject.started_at_ms = 0;
  auto& all = executions.all;
  const auto position = all.begin() + (&subject - all.data());
  std::rotate(position, position + 1, all.end());
}

/// Answers one well-formed request.
class job_request_handler {
public:
  job_request_handler(device_executions& executions, const job_payload& payload)
    : executions_(executions),
      payload_(payload),
      writer_(executions, payload.client_token) {}

  std::vector<answer> handle(const device_topic& topic) {
    if (topic.kind == topic_kind::jobs_get)
      return {writer_.listed(pending_of(executions_))};
    if (topic.kind == topic_kind::jobs_start_next)
      return {start_next()};
    const bool with_document = payload_.include_document.value_or(true);
    if (topic.subject == "$next")
      return {writer_.described(next(), with_document)};
    auto* subject = find_named_execution(executions_, topic.subject);
    if (subject == nullptr)
      return {writer_.rejected(
        {"ResourceNotFound", "The device has no execution of the job "
                               + std::string{topic.subject}})};
    if (payload_.execution_number.value_or(subject->number) != subject->number)
      return {writer_.rejected(
        {"ResourceNotFound", "The current executionNumber of this job is "
                               + std::to_string(subject->number)})};
    if (topic.kind == topic_kind::job_get)
      return {writer_.described(subject, with_document)};
    return update(*subject);
  }

private:
  execution* next() {
    const auto pending = pending_of(executions_);
    return pending.empty()
             ? nullptr
             : find_execution_of(executions_, pending.front()->job);
  }

  /// The started execution stays the next one, so nothing is notified.
  answer start_next() {
    auto* subject = next();
    if (subject != nullptr && subject->status == execution_status::queued)
      apply_device_report(executions_, *subject, execution_status::in_progress,
                          payload_);
    return writer_.described(subject, true);
  }

  std::optional<job_refusal> check_update(const execution& subject,
                                          execution_status status) const {
    if (!is_open(subject.status))
      return job_refusal{"InvalidStateTransition",
                         "The execution has ended with the status "
                           + std::string{name_of(subject.status)}};
    if (payload_.expected_version.value_or(subject.version) != subject.version)
      return job_refusal{"VersionMismatch",
                         "The versionNumber of the execution is "
                           + std::to_string(subject.version)};
    // A final status is always accepted, because the device has done the work.
    if (subject.status == execution_status::queued && is_open(status)
        && !is_startable(executions_, subject))
      return job_refusal{"InvalidStateTransition",
                         "The execution cannot start, because its job is not "
                         "running or is outside its time window"};
    return std::nullopt;
  }

  std::vector<answer> update(execution& subject) {
    const auto status = *payload_.status;
    if (const auto refusal = check_update(subject, status))
      return {writer_.rejected(*refusal, &subject)};
    const pending_snapshot before{executions_, subject.job};
    apply_device_report(executions_, subject, status, payload_);
    std::vector<answer> messages;
    messages.push_back(
      writer_.updated(subject, payload_.include_state.value_or(false),
                      payload_.include_document.value_or(false)));
    retry_if_allowed(executions_, subject);
    return before.notifications(std::move(messages));
  }

  device_executions& executions_;
  const job_payload& payload_;
  job_messages writer_;
};

std::optional<job_refusal> check_job_request(const job_request& request,
                                             const job_payload& payload) {
  if (request.throttled)
    return job_refusal{"RequestThrottled",
                       "The device has sent too many requests"};
  if (!request.device_exists)
    return job_refusal{"ResourceNotFound", "Thing not found"};
  if (request.topic.kind == topic_kind::job_invalid)
    return job_refusal{"InvalidTopic",
                       "The topic must end with jobs/get, jobs/start-next, "
                       "jobs/ID/get or jobs/ID/update"};
  return payload.refusal;
}

} // namespace

std::vector<answer> handle_job_request(device_executions& executions,
                                       const job_request& request) {
  const auto payload = read_job_payload(request.topic.kind, request.payload);
  if (const auto refusal = check_job_request(request, payload))
    return {job_messages{executions, payload.client_token}.rejected(*refusal)};
  return job_request_handler{executions, payload}.handle(request.topic);
}

std::vector<answer> queue_execution(device_executions& executions,
                                    const job_plan& plan, std::uint16_t stage) {
  const pending_snapshot before{executions, plan.id};
  append_execution(executions, plan, stage);
  return before.notifications();
}

std::vector<answer> cancel_execution(device_executions& executions,
                                     std::string_view job, bool also_running) {
  auto* subject = find_execution_of(executions, job);
  if (subject == nullptr || !is_open(subject->status)
      || (subject->status == execution_status::in_progress && !also_running))
    return {};
  const pending_snapshot before{executions, job};
  set_execution_status(*subject, execution_status::canceled, executions.now_ms);
  return before.notifications();
}

void derive_status(execution& subject, const job_cancellation& of_job) {
  if (of_job.covers(subject.status))
    set_execution_status(
      subject, execution_status::canceled,
      std::max(subject.updated_at_ms, of_job.at_ms(subject.status)));
}

std::vector<answer> end_canceled_executions(
  device_executions& executions,
  const std::function<job_cancellation(std::string_view job)>&
    cancellation_of) {
  std::vector<std::string_view> canceled;
  for (const auto& one : executions.all)
    if (cancellation_of(one.job).covers(one.status))
      canceled.emplace_back(one.job);
  const pending_snapshot before{executions, canceled};
  for (auto& one : executions.all)
    derive_status(one, cancellation_of(one.job));
  return before.notifications();
}

std::vector<answer> time_out_execution(device_executions& executions,
                                       std::string_view job) {
  auto* subject = find_execution_of(executions, job);
  if (subject == nullptr || subject->status != execution_status::in_progress)
    return {};
  const pending_snapshot before{executions, job};
  set_execution_status(*subject, execution_status::timed_out,
                       executions.now_ms);
  retry_if_allowed(executions, *subject);
  return before.notifications();
}

std::vector<answer> announce_execution(device_executions& executions,
                                       std::string_view job) {
  const auto* subject = find_execution_of(executions, job);
  if (subject == nullptr || subject->status != execution_status::queued)
    return {};
  const auto pending = pending_of(executions);
  // A hidden execution makes room for the next one, if there is one.
  if (!is_startable(executions, *subject))
    return pending.empty() ? std::vector<answer>{}
                           : pending_snapshot{executions, job}.notifications();
  const job_messages writer{executions};
  std::vector<answer> messages;
  messages.push_back(writer.notify(pending));
  if (pending.front() == subject)
    messages.push_back(writer.notify_next(pending));
  return messages;
}

void start_desired_execution(device_executions& executions,
                             const job_plan& plan, std::uint16_t stage,
                             const shadow_result& update) {
  auto& added = append_execution(executions, plan, stage);
  added.started_at_ms = executions.now_ms;
  if (!update.updated) {
    added.status = execution_status::failed;
    added.details.emplace("reason", refusal_text(update));
    return;
  }
  added.status = execution_status::in_progress;
  added.timeout_at_ms = execution_deadline_ms(executions, added, 0);
  settle_desired_executions(executions, &*update.updated);
}

void settle_desired_executions(device_executions& executions,
                               const shadow* current) {
  for (auto& subject : executions.all) {
    if (!is_open(subject.status) || !is_of_desired_job(executions, subject))
      continue;
    const auto status =
      desired_status(executions.plan_of(subject.job)->document, current);
    if (is_open(status))
      continue;
    set_execution_status(subject, status, executions.now_ms);
    if (status == execution_status::canceled)
      subject.details.emplace("reason",
                              "a later change has replaced the desired values");
  }
}

} // namespace troupe::devices
