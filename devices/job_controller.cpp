#include "devices/job_controller.hpp"

#include "devices/job_selection.hpp"
#include "devices/job_window.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace troupe::devices {

namespace {

constexpr std::int64_t window_margin_ms = 5'000;

bool reaches_share(std::uint64_t part, std::uint64_t all, std::uint32_t share) {
  return part * whole_share >= all * share;
}

/// The counts of some shards suffice, so a silent shard delays no abort.
std::optional<std::string> abort_reason(const job& subject,
                                        const execution_totals& totals) {
  const auto failed = totals.failures();
  const auto ended = failed + totals.of(execution_status::succeeded);
  if (!subject.abort_at || failed == 0 || ended < subject.abort_at->min_ended
      || !reaches_share(failed, ended, subject.abort_at->failed_share))
    return std::nullopt;
  return std::to_string(failed) + " of " + std::to_string(ended)
         + " ended executions have failed";
}

/// The devices of a stage whose result counts.
std::uint64_t expected_results(const execution_totals& stage) {
  return stage.total() - stage.of(execution_status::removed)
         - stage.of(execution_status::canceled);
}

/// Includes the approved devices that have left the current stage.
std::uint64_t owed_results(const job& subject, const execution_totals& stage) {
  const auto& sizes = subject.approval.stage_sizes;
  return subject.stage < sizes.size()
           ? std::max(expected_results(stage), sizes[subject.stage])
           : expected_results(stage);
}

bool has_stage_succeeded(const job& subject, const execution_totals& stage) {
  return subject.advance_share
         && reaches_share(stage.of(execution_status::succeeded),
                          owed_results(subject, stage), *subject.advance_share);
}

/// Whether the stage would miss its share even if all its open executions
/// succeeded.
bool has_stage_failed(const job& subject, const execution_totals& stage) {
  return subject.advance_share
         && !reaches_share(stage.of(execution_status::succeeded) + stage.open(),
                           owed_results(subject, stage),
                           *subject.advance_share);
}

/// Whether no device has tried the job, although the operator expects it. A
/// percentage may be empty by chance, which matters only before the last stage.
bool lacks_pilot_devices(const job& subject, const job_survey& survey) {
  return (!subject.stages[subject.stage].groups.empty()
          || subject.stage + std::size_t{2} == subject.stages.size())
         && expected_results(survey.totals()) == 0;
}

/// Explains why the next stage cannot begin without the operator; empty: it
/// can. The text has no counts, because each change of it is stored.
std::string reason_to_wait(const job& subject, const job_survey& survey) {
  if (subject.is_in_last_stage())
    return {};
  const auto stage = "stage " + std::to_string(subject.stage + 1);
  if (lacks_pilot_devices(subject, survey))
    return stage
           + " selects no device of the target; advance or cancel the job";
  const auto& counts = survey.stages()[subject.stage];
  if (!has_stage_failed(subject, counts))
    return {};
  if (reaches_share(counts.of(execution_status::succeeded) + counts.open(),
                    expected_results(counts), *subject.advance_share))
    return stage
           + " has fewer devices than were approved; advance or cancel the job";
  return "too many executions of " + stage
         + " have failed to reach advance_percent; lower it, or advance or "
           "cancel the job";
}

void end_job(job& subject, job_state state, std::int64_t now_ms) {
  subject.state = state;
  subject.ended_at_ms = now_ms;
  subject.must_announce = false;
  subject.reason.clear();
}

execution_totals derive_counts(const stage_counts& stored,
                               const job_cancellation& of_job) {
  execution_totals counts{stored};
  for (std::size_t i = 0; i < execution_status_count; ++i)
    if (of_job.covers(static_cast<execution_status>(i)))
      counts.by_status[std::to_underlying(execution_status::canceled)] +=
        std::exchange(counts.by_status[i], 0);
  // It is exact once the devices of the `eager_roster` are canceled.
  counts.retrying = std::min(counts.retrying, counts.open());
  return counts;
}

std::vector<stage_counts> counts_by_stage(const job_survey& survey) {
  return {survey.stages().begin(), survey.stages().end()};
}

base::error job_conflict(const job& subject, std::string_view problem) {
  return {base::error_kind::conflict,
          "the job " + subject.name() + ' ' + std::string{problem}};
}

base::error ended_job_conflict(const job& subject) {
  return job_conflict(subject, "has ended with the status "
                                 + std::string{name_of(subject.state)}
                                 + "; create a new job instead");
}

} // namespace

void execution_totals::add(const stage_counts& counts) noexcept {
  for (std::size_t i = 0; i < execution_status_count; ++i)
    by_status[i] += counts.by_status[i];
  retries += counts.retries;
  retrying += counts.retrying;
}

std::uint64_t execution_totals::total() const noexcept {
  return std::accumulate(by_status.begin(), by_status.end(), std::uint64_t{0});
}

std::uint64_t execution_totals::failures() const noexcept {
  return of(execution_status::failed) + of(execution_status::rejected)
         + of(execution_status::timed_out) + retrying;
}

execution_totals totals_of(const std::vector<stage_counts>& stages) noexcept {
  execution_totals totals{};
  for (const auto& counts : stages)
    totals.add(counts);
  return totals;
}

job_survey::job_survey(const job& subject)
  : revision_(subject.revision),
    stages_(subject.stages.size()),
    queued_stages_(subject.stages.size()) {}

void job_survey::add(const std::optional<job_progress>& progress) {
  is_current_ = is_current_ && progress && progress->revision >= revision_;
  if (!progress)
    return;
  queued_stages_ = std::min<std::size_t>(
    queued_stages_, job_cursor::parse(progress->cursor).stage);
  const auto count = std::min(stages_.size(), progress->stages.size());
  for (std::size_t i = 0; i < count; ++i) {
    const auto counts =
      derive_counts(progress->stages[i], progress->cancellation);
    stages_[i].add(counts);
    totals_.add(counts);
  }
}

bool is_rolling_out(const job& subject, std::int64_t now_ms) noexcept {
  return subject.state == job_state::running
         && is_within(subject.window, now_ms)
         && is_within(subject.window, now_ms - window_margin_ms);
}

std::uint64_t awaited_devices(const job& subject, const job_survey& survey) {
  if (subject.state != job_state::running || !survey.has_queued(subject.stage))
    return 0;
  if (subject.is_in_last_stage())
    return survey.totals().open();
  const auto& stage = survey.stages()[subject.stage];
  return subject.advance_share && !has_stage_succeeded(subject, stage)
             && !has_stage_failed(subject, stage)
           ? stage.open()
           : 0;
}

bool has_passed_stage(const job& subject, const job_survey& survey,
                      std::uint32_t share) {
  const auto& stage = survey.stages()[subject.stage];
  return survey.has_queued(subject.stage)
         && !lacks_pilot_devices(subject, survey)
         && !abort_reason(subject, survey.totals())
         && reaches_share(stage.of(execution_status::succeeded),
                          owed_results(subject, stage), share);
}

std::optional<job> next_job_state(const job& subject, const job_survey& survey,
                                  std::int64_t now_ms, std::string_view stall) {
  std::optional<job> next;
  const bool is_drained = survey.is_current() && survey.totals().open() == 0;
  if (subject.has_ended()) {
    if (is_drained && !subject.final_counts)
      next.emplace(subject).final_counts = counts_by_stage(survey);
    return next;
  }
  const bool is_stage_queued =
    subject.state == job_state::running && survey.has_queued(subject.stage);
  const auto obstacle = awaited_devices(subject, survey) != 0
                          ? std::string{stall}
                          : reason_to_wait(subject, survey);
  if (auto reason = abort_reason(subject, survey.totals())) {
    abort_job(next.emplace(subject), std::move(*reason), now_ms);
  } else if (is_stage_queued && subject.is_in_last_stage() && is_drained) {
    end_job(next.emplace(subject), job_state::completed, now_ms);
    next->final_counts = counts_by_stage(survey);
    if (survey.totals().total() == 0)
      next->reason = "no device matched the job's target and stages";
  } else if (is_stage_queued && obstacle != subject.reason) {
    next.emplace(subject).reason = obstacle;
  } else if (is_stage_queued && obstacle.empty() && !subject.is_in_last_stage()
             && has_stage_succeeded(subject, survey.stages()[subject.stage])) {
    ++next.emplace(subject).stage;
  } else if (!subject.must_announce && !is_rolling_out(subject, now_ms)) {
    next.emplace(subject).withdraw_offers();
  }
  return next;
}

void abort_job(job& subject, std::string reason, std::int64_t now_ms) {
  end_job(subject, job_state::aborted, now_ms);
  subject.reason = std::move(reason);
  subject.has_alarm = true;
}

base::result<void> pause_job(job& subject) {
  if (subject.has_ended())
    return ended_job_conflict(subject);
  subject.state = job_state::paused;
  subject.withdraw_offers();
  return {};
}

base::result<void> resume_job(job& subject) {
  if (subject.has_ended())
    return ended_job_conflict(subject);
  if (subject.awaits_approval())
    return job_conflict(subject, "waits for a second person's approval");
  subject.state = job_state::running;
  return {};
}

base::result<void> advance_job(job& subject, std::uint16_t from) {
  if (subject.has_ended())
    return ended_job_conflict(subject);
  if (subject.stage != from)
    return job_conflict(subject,
                        "is in stage " + std::to_string(subject.stage + 1)
                          + ", and not in stage " + std::to_string(from + 1));
  if (subject.is_in_last_stage())
    return job_conflict(subject, "is in its last stage already");
  ++subject.stage;
  subject.reason.clear();
  return {};
}

base::result<void> cancel_job(job& subject, bool also_running,
                              std::int64_t now_ms) {
  if (subject.state == job_state::completed)
    return ended_job_conflict(subject);
  if (!subject.has_ended())
    end_job(subject, job_state::canceled, now_ms);
  subject.cancels_running = subject.cancels_running || also_running;
  subject.has_alarm = false;
  return {};
}

base::result<void> delete_job(job& subject) {
  if (!subject.has_ended())
    return job_conflict(subject, "is " + std::string{name_of(subject.state)}
                                   + "; cancel it before you delete it");
  subject.is_deleted = true;
  subject.has_alarm = false;
  return {};
}

} // namespace troupe::devices
