#include "shard/devices/execution_table.hpp"

#include "base/features/registry.hpp"
#include "base/replayed_features.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

std::string key_of_plan(std::string_view job) {
  return devices::row_key(devices::row_kind::job_plan, job);
}

std::string key_of_progress(std::string_view job) {
  return devices::row_key(devices::row_kind::job_progress, job);
}

std::string key_of_execution(std::string_view device, std::string_view job) {
  return devices::row_key(devices::row_kind::execution, device, job);
}

std::string execution_index_key(const devices::execution& execution) {
  return devices::row_key(devices::row_kind::execution_index, execution.job,
                          devices::key_part(execution.status),
                          execution.device);
}

bool cancels_executions(const devices::job_plan& plan) {
  return plan.state == devices::job_state::aborted
         || plan.state == devices::job_state::canceled;
}

bool is_open_retry(const devices::execution& execution) {
  return execution.number > 1 && devices::is_open(execution.status);
}

devices::stage_counts& stage_of(devices::job_progress& progress,
                                const devices::execution& execution) {
  if (progress.stages.size() <= execution.stage)
    progress.stages.resize(execution.stage + std::size_t{1});
  return progress.stages[execution.stage];
}

} // namespace

execution_name execution_of(const timer_key& timer) noexcept {
  const std::string_view subject = timer.of;
  return {subject.substr(0, subject.find('\0')), devices::last_part(subject)};
}

// ---- jobs ------------------------------------------------------------------

void execution_table::want_job(std::string_view job, row_wants& to) {
  rows_.want(key_of_plan(job), to);
  rows_.want(key_of_progress(job), to);
}

void execution_table::want(const devices::put_job& change, row_wants& to) {
  want_job(change.plan.id, to);
  if (cancels_executions(change.plan))
    ending_.insert(change.plan.id);
}

bool execution_table::want_cancellation(std::string_view job, row_wants& to) {
  return rows_.want(key_of_progress(job), to)
         && (ending_.contains(job) || cancellation_of(job).queued_at_ms != 0);
}

devices::job_cancellation
execution_table::cancellation_of(std::string_view job) const {
  const auto progress = rows_.find<devices::job_progress>(key_of_progress(job));
  return progress ? progress->cancellation : devices::job_cancellation{};
}

void execution_table::add_to_eager_roster(std::string_view job,
                                          const std::string& device) {
  if (const auto progress =
        rows_.find<devices::job_progress>(key_of_progress(job));
      progress && progress->has_eager_roster)
    update_roster(
      {std::string{job}, {{std::string{devices::eager_roster}, device}}});
}

const devices::job_plan* execution_table::plan_of(std::string_view job) {
  if (const auto known = plans_.find(job); known != plans_.end())
    return &known->second;
  auto stored = rows_.find<devices::job_plan>(key_of_plan(job));
  if (!stored)
    return nullptr;
  return &plans_.emplace(std::string{job}, std::move(*stored)).first->second;
}

void execution_table::forget_plan(std::string_view job) {
  if (const auto known = plans_.find(job); known != plans_.end())
    plans_.erase(known);
}

void execution_table::put_progress(const std::string& key,
                                   const devices::job_progress& progress) {
  rows_.put(key, progress);
  ++changes_;
}

devices::outcome execution_table::put_plan(const devices::put_job& change,
                                           time_point now) {
  const auto& plan = change.plan;
  ending_.erase(plan.id);
  if (const auto* known = plan_of(plan.id)) {
    if (known->revision > plan.revision)
      return devices::outcome::conflict;
    if (*known == plan)
      return devices::outcome::unchanged;
  }
  forget_plan(plan.id);
  rows_.put(key_of_plan(plan.id), plan);
  const auto key = key_of_progress(plan.id);
  const bool derives = context_.has(base::features::derived_cancellation);
  auto progress = rows_.find<devices::job_progress>(key).value_or(
    devices::job_progress{.has_eager_roster = derives});
  progress.revision = plan.revision;
  auto& canceled = progress.cancellation;
  const auto now_ms = std::max<std::int64_t>(rows_.wall_ms(now), 1);
  if (!derives || !cancels_executions(plan))
    canceled = {}; // A new job may replace the late copy of a deleted one.
  else if (canceled.queued_at_ms == 0)
    canceled.queued_at_ms = now_ms;
  if (canceled.queued_at_ms != 0 && canceled.running_at_ms == 0
      && change.cancels_running)
    canceled.running_at_ms = now_ms;
  put_progress(key, progress);
  return devices::outcome::done;
}

devices::outcome
execution_table::update_roster(const devices::update_roster& change) {
  if (!context_.has(base::features::job_rosters)
      || plan_of(change.job) == nullptr)
    return devices::outcome::conflict;
  for (const auto& entry : change.entries) {
    const auto key = devices::row_key(devices::row_kind::roster_entry,
                                      change.job, entry.roster, entry.device);
    if (change.erases)
      rows_.erase_unread(key);
    else
      rows_.overwrite(key, encode_device_row(entry));
  }
  return devices::outcome::done;
}

devices::outcome execution_table::erase_job(std::string_view job) {
  const auto progress = rows_.find<devices::job_progress>(key_of_progress(job));
  if (!progress)
    return devices::outcome::unchanged;
  if (std::any_of(progress->stages.begin(), progress->stages.end(),
                  [](const devices::stage_counts& stage) {
                    return stage != devices::stage_counts{};
                  }))
    return devices::outcome::conflict;
  forget_plan(job);
  rows_.erase(key_of_plan(job));
  rows_.erase(key_of_progress(job));
  ++changes_;
  return devices::outcome::done;
}

bool execution_table::move_cursor(std::string_view job, const std::string& from,
                                  const std::string& to) {
  const auto key = key_of_progress(job);
  auto progress = rows_.find<devices::job_progress>(key);
  if (!progress || progress->cursor != from)
    return false;
  progress->cursor = to;
  put_progress(key, *progress);
  return true;
}

// ---- executions ------------------------------------------------------------

void execution_table::want(std::string_view device, std::string_view job,
                           row_wants& to) {
  rows_.want(key_of_execution(device, job), to);
}

bool execution_table::knows(std::string_view device,
                            std::string_view job) const {
  return rows_.knows(key_of_execution(device, job));
}

std::optional<devices::execution>
execution_table::find(std::string_view device, std::string_view job) const {
  return rows_.find<devices::execution>(key_of_execution(device, job));
}

void execution_table::store(const devices::execution* before,
                            devices::execution& after) {
  // A later change of the wall clock's offset must not move or lose the timer.
  if (after.timeout_at_ms == 0 || !devices::is_open(after.status))
    after.timer_at_ms = 0;
  else if (before != nullptr && before->timeout_at_ms == after.timeout_at_ms)
    after.timer_at_ms = before->timer_at_ms;
  else
    after.timer_at_ms = after.timeout_at_ms - rows_.totals().clock_lead_ms;
  rows_.put(key_of_execution(after.device, after.job), after);
  update_derived_rows(before, &after);
  count_outcome(before, after);
}

void execution_table::erase(const devices::execution& ended) {
  rows_.erase(key_of_execution(ended.device, ended.job));
  update_derived_rows(&ended, nullptr);
}

void execution_table::update_derived_rows(const devices::execution* before,
                                          const devices::execution* after) {
  const auto& any = after != nullptr ? *after : *before;
  rows_.move_timer(timer_kind::execution, any.device + '\0' + any.job,
                   before != nullptr ? before->timer_at_ms : 0,
                   after != nullptr ? after->timer_at_ms : 0);
  if (before != nullptr && after != nullptr && before->status == after->status
      && before->number == after->number)
    return;
  const auto key = key_of_progress(any.job);
  auto progress =
    rows_.find<devices::job_progress>(key).value_or(devices::job_progress{});
  if (before != nullptr) {
    rows_.erase_unread(execution_index_key(*before));
    auto& stage = stage_of(progress, *before);
    --stage.by_status[static_cast<std::size_t>(before->status)];
    stage.retries -= before->number - 1;
    stage.retrying -= is_open_retry(*before) ? 1 : 0;
  }
  if (after != nullptr) {
    rows_.overwrite(execution_index_key(*after));
    auto& stage = stage_of(progress, *after);
    ++stage.by_status[static_cast<std::size_t>(after->status)];
    stage.retries += after->number - 1;
    stage.retrying += is_open_retry(*after) ? 1 : 0;
  }
  put_progress(key, progress);
}

void execution_table::count_outcome(const devices::execution* before,
                                    const devices::execution& after) {
  using devices::counter;
  using devices::execution_status;
  auto& effects = context_.effects;
  if (before == nullptr || before->number != after.number) {
    effects.count_for_devices(counter::executions_queued);
    if (before != nullptr) // It is a retry.
      effects.count_for_devices(counter::executions_failed);
  }
  // An execution that sets a desired state can end as it is created.
  if (before == nullptr || before->status != after.status) {
    if (after.status == execution_status::succeeded)
      effects.count_for_devices(counter::executions_succeeded);
    else if (after.status >= execution_status::failed
             && after.status <= execution_status::timed_out)
      effects.count_for_devices(counter::executions_failed);
  }
}

} // namespace troupe::shard
