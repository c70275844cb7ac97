#include "actors/devices/job_rollout.hpp"

#include "actors/devices/approval_rules.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_shared.hpp"
#include "actors/devices/job_store.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "devices/job_controller.hpp"
#include "devices/job_proposal.hpp"
#include "devices/row_keys.hpp"

#include <algorithm>
#include <limits>
#include <tuple>

namespace troupe::actors {

namespace {

/// A busy job makes the driver call all jobs in a loop.
constexpr std::chrono::milliseconds job_idle_interval{500};
/// By this time after its end, a window has closed for all shards.
constexpr std::int64_t shard_clock_lag_ms = 2'000;

/// Returns nullopt unless all shards have the job's plan and have answered.
std::optional<devices::job_survey> current_survey(const device_store& store,
                                                  const devices::job& subject,
                                                  job_step& result) {
  devices::job_survey survey{subject};
  for (const auto& progress : store.progress(subject.id)) {
    if (!result.check(progress))
      return std::nullopt;
    survey.add(*progress);
  }
  if (!survey.is_current())
    return std::nullopt;
  return survey;
}

/// Sums the unapproved devices of the other jobs of the job's requesters. They
/// get their exemptions in the order of their creation, so this starts the
/// count of an earlier job that needs one, and returns nullopt until it ends.
std::optional<std::uint64_t> count_other_jobs(device_shared& node,
                                              const device_store& store,
                                              const devices::job& subject,
                                              job_step& result) {
  const auto now_ms = node.options.world.wall_ms();
  auto jobs = list_jobs(node, {});
  bool is_final = true;
  for (auto& other : jobs) {
    if (!devices::count_together(subject, other))
      continue;
    const bool goes_first = !other.has_ended()
                            && std::tie(other.created_at_ms, other.id)
                                 < std::tie(subject.created_at_ms, subject.id);
    if (goes_first
        && other.approval.status == devices::approval_status::counting)
      is_final = false;
    if (!devices::predates_rule(
          other, approval_limit(node.records, other.tenant), now_ms))
      continue;
    if (other.final_counts) {
      other.approval.exempt_devices =
        devices::totals_of(*other.final_counts).total();
      continue;
    }
    const auto survey = current_survey(store, other, result);
    if (!survey)
      return std::nullopt;
    if (!goes_first
        || (other.is_in_last_stage() && survey->has_queued(other.stage))) {
      other.approval.exempt_devices = survey->totals().total();
      continue;
    }
    is_final = false;
    devices::begin_count(other, survey->totals().total());
    if (const auto stored = replace_job(node, other);
        result.check(stored) && *stored)
      result.has_more = true;
  }
  if (!is_final)
    return std::nullopt;
  return devices::exempt_devices_beside(subject, jobs, now_ms);
}

} // namespace

job_rollout::job_rollout(device_shared& node)
  : node_(node),
    store_(node, job_queries),
    queuer_(node, store_),
    sweep_(node, store_),
    stall_(node.options.device_limits.job_stall_timeout) {}

bool job_rollout::is_due(const devices::job& subject) const {
  const auto& world = node_.options.world;
  if (!is_waiting_)
    return world.now() >= idle_until_;
  return world.now() >= stall_.deadline()
         || devices::is_rolling_out(subject, world.wall_ms()) == was_hidden_;
}

void job_rollout::compare(
  std::uint16_t shard, const std::optional<devices::job_progress>& progress) {
  if (is_waiting_ && progress != progress_.at(shard).second)
    is_waiting_ = false;
}

bool job_rollout::step(const devices::job& subject) {
  const auto now = node_.options.world.now();
  if (std::exchange(revision_, subject.revision) != subject.revision) {
    sweep_.restart();
    has_canceled_ = false;
  } else if (!is_due(subject)) {
    return false;
  }
  job_step result{.batch_size = std::min(batch_size_, job_batch_size(subject))};
  if (subject.is_deleted)
    erase(subject, result);
  else
    run(subject, result);
  if (result.failure && !has_logged_failure_ && !node_.no_more_questions.load())
    log(subject, true, "is delayed: " + result.failure->message);
  has_logged_failure_ = result.failure.has_value();
  batch_size_ = result.next_batch_size;
  is_waiting_ = result.is_waiting && !result.has_more && !result.failure;
  idle_until_ = result.has_more ? now : now + job_idle_interval;
  return result.has_more;
}

void job_rollout::run(const devices::job& subject, job_step& result) {
  devices::job_survey survey{subject};
  std::vector<job_in_shard> current;
  std::vector<shard_change> plans;
  const auto answers = store_.progress(subject.id);
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    if (!result.check(answers[i])) {
      survey.add_silent_shard();
      continue;
    }
    const auto& progress = *answers[i];
    if (progress && progress->revision > subject.revision)
      return; // This node does not have the latest record yet.
    survey.add(progress);
    if (progress && progress->revision == subject.revision)
      current.emplace_back(shard, *progress);
    else
      plans.emplace_back(
        shard, devices::change{devices::put_job{devices::to_plan(subject),
                                                subject.cancels_running}});
  }

  const auto now_ms = node_.options.world.wall_ms();
  const bool is_hidden = !devices::is_rolling_out(subject, now_ms);
  stall_.observe(subject, survey, is_hidden, node_.options.world.now());
  if (survey.is_current() && node_.options.world.now() >= stall_.deadline())
    if (const auto awaited = find_awaited(subject); result.check(awaited))
      stall_.declare(subject, survey, *awaited);
  // With its final counts, an ended job would get no further step.
  if (const auto next =
        devices::next_job_state(subject, survey, now_ms, stall_.reason());
      next && (!subject.has_ended() || has_canceled_)) {
    if (!store(*next, result))
      return;
    if (next->state != subject.state) {
      const bool is_aborted = next->state == devices::job_state::aborted;
      if (is_aborted)
        node_.devices->count(devices::counter::jobs_aborted);
      log(subject, is_aborted,
          is_aborted ? "was aborted: " + next->reason : "has completed");
    } else if (next->stage != subject.stage) {
      log(subject, false, "begins stage " + std::to_string(next->stage + 1));
    } else if (next->reason != subject.reason && !next->reason.empty()) {
      log(subject, true, "waits: " + next->reason);
    }
    return;
  }

  if (!plans.empty())
    for (const auto& reply : store_.apply_all(std::move(plans)))
      if (result.is_applied(reply))
        result.has_more = true;
  if (std::exchange(was_hidden_, is_hidden) != is_hidden)
    sweep_.restart();
  bool is_done = false;
  if (subject.has_ended()) {
    is_done = cancel(subject, current, result) && survey.is_current();
    if (is_done && !std::exchange(has_canceled_, true))
      result.has_more = true;
  } else if (subject.approval.status == devices::approval_status::counting) {
    count(subject, survey, result);
  } else if (is_hidden) {
    // The execution of another job may be a device's next one now.
    is_done = !devices::is_rolling_out(subject, now_ms - shard_clock_lag_ms)
              && announce(subject, current, result);
  } else if (!subject.must_announce) {
    // Queueing waits for the announcement, which would otherwise notify the new
    // executions a second time.
    is_done = queue(subject, survey, current, result);
  } else if (announce(subject, current, result)) {
    auto next = subject;
    next.must_announce = false;
    store(std::move(next), result);
  }
  result.is_waiting = is_done && survey.is_current();
  progress_ = std::move(current);
}

void job_rollout::count(const devices::job& subject,
                        const devices::job_survey& survey, job_step& result) {
  if (!survey.is_current())
    return;
  const bool has_roster = !subject.approval.roster.empty();
  const auto executions = survey.totals().total();
  devices::roster_count reach;
  if (subject.target.where.empty() && executions == 0 && !has_roster
      && !must_read_devices_) {
    const auto counted = count_target(node_, store_, subject);
    if (!result.check(counted))
      return;
    reach.devices = *counted;
  } else {
    if (!counter_)
      counter_.emplace(node_, store_, subject);
    const auto is_complete = counter_->advance();
    if (!result.check(is_complete))
      return check_condition(subject, result);
    if (!*is_complete) {
      result.has_more = true;
      return;
    }
    reach = counter_->count();
    reach.devices += executions;
  }
  const auto beside = count_other_jobs(node_, store_, subject, result);
  if (!beside)
    return;
  auto next = subject;
  const auto limit = approval_limit(node_.records, subject.tenant);
  if (!reach.roster.empty()) {
    devices::conclude_roster(next, reach, limit, *beside);
  } else {
    devices::conclude_count(next, reach.devices, limit, *beside);
    if (devices::is_subject_to_approval(next)) {
      counter_.reset();
      must_read_devices_ = result.has_more = true;
      return;
    }
  }
  if (!store(next, result))
    return;
  counter_.reset();
  if (next.awaits_approval())
    log(subject, true, "waits: " + devices::shown_reason(next));
}

bool job_rollout::queue(const devices::job& subject,
                        const devices::job_survey& survey,
                        const std::vector<job_in_shard>& shards,
                        job_step& result) {
  if (subject.awaits_approval())
    return true;
  const bool is_queued = survey.has_queued(subject.stage);
  const auto limit = approval_limit(node_.records, subject.tenant);
  const auto& approval = subject.approval;
  auto room = std::numeric_limits<std::uint64_t>::max();
  if (limit) {
    // The executions of a silent shard are missing from the total.
    if (!survey.is_current())
      return false;
    if (approval.roster.empty())
      room =
        approval.devices - std::min(approval.devices, survey.totals().total());
  }
  // An earlier release may have stored the approval.
  const bool lacks_roster =
    approval.status == devices::approval_status::approved
    && approval.roster.empty();
  if (is_queued || (!lacks_roster && !devices::needs_count(subject, limit))) {
    const auto met = queuer_.queue(subject, shards, room, result);
    if (!met.lacks_room && met.unapproved.size() <= approval.spare_devices) {
      check_condition(subject, result);
      admit(subject, met.unapproved, result);
      return is_queued;
    }
    must_read_devices_ = true;
  }
  counter_.reset();
  auto next = subject;
  devices::begin_count(next, survey.totals().total());
  store(std::move(next), result);
  return false;
}

void job_rollout::admit(const devices::job& subject,
                        const roster_entries& entries, job_step& result) {
  if (entries.empty())
    return;
  // In this order, a failure can only lose room, and never gain any.
  auto next = subject;
  next.approval.spare_devices -= entries.size();
  if (store(std::move(next), result)
      && !result.check(write_roster(store_, subject.id, entries)))
    result.has_more = false;
}

void job_rollout::check_condition(const devices::job& subject,
                                  job_step& result) {
  if (!result.failure || result.failure->kind != base::error_kind::invalid)
    return;
  auto next = subject;
  devices::abort_job(next,
                     "its condition has failed: " + result.failure->message,
                     node_.options.world.wall_ms());
  result.failure.reset();
  if (!store(next, result))
    return;
  node_.devices->count(devices::counter::jobs_aborted);
  log(subject, true, "was aborted: " + next.reason);
}

base::result<std::vector<devices::device>>
job_rollout::find_awaited(const devices::job& subject) const {
  row_scan range;
  for (const auto status : {devices::execution_status::queued,
                            devices::execution_status::in_progress})
    range.prefixes.push_back(
      devices::row_prefix(devices::row_kind::execution_index, subject.id,
                          devices::key_part(status)));
  auto page = store_.scan_devices(std::move(range));
  if (!page)
    return page.error();
  std::vector<std::string> names;
  names.reserve(page->rows.size());
  for (const auto& row : page->rows)
    names.push_back(row.name);
  const auto executions = store_.find_executions(names, subject.id);
  if (!executions)
    return executions.error();
  std::vector<devices::device> awaited;
  for (std::size_t i = 0; i < names.size(); ++i)
    if (const auto& one = (*executions)[i];
        one && (subject.is_in_last_stage() || one->stage == subject.stage)
        && awaited.size() < devices::job_stall::named_devices_max)
      awaited.push_back(std::move(page->rows[i]));
  return awaited;
}

bool job_rollout::cancel(const devices::job& subject,
                         const std::vector<job_in_shard>& shards,
                         job_step& result) {
  using enum devices::execution_status;
  std::vector<std::uint16_t> affected;
  const auto statuses = store_.status();
  for (const auto& [shard, progress] : shards) {
    const auto stored = devices::totals_of(progress.stages);
    // A job that sets a desired state notifies nobody.
    if ((subject.cancels_running ? stored.open() : stored.of(queued)) == 0
        || (subject.sets_desired && progress.cancellation.covers(in_progress))
        || !result.check(statuses[shard]))
      continue;
    if (!sweep_.skips_offline(shard) && progress.has_eager_roster
        && progress.cancellation.covers(queued)
        && stored.of(queued) > std::max<std::uint64_t>(
             statuses[shard]->counts.online, devices::change_items_max))
      sweep_.skip_offline(shard);
    if (!sweep_.skips_offline(shard) || !sweep_.has_finished(shard))
      affected.push_back(shard);
  }
  sweep_.advance(subject,
                 subject.cancels_running
                   ? devices::execution_action::cancel_open
                   : devices::execution_action::cancel_queued,
                 affected, result);
  std::erase_if(affected, [this](std::uint16_t number) {
    return sweep_.skips_offline(number) && sweep_.has_finished(number);
  });
  return affected.empty() && !result.failure;
}

bool job_rollout::announce(const devices::job& subject,
                           const std::vector<job_in_shard>& shards,
                           job_step& result) {
  std::vector<std::uint16_t> unfinished;
  for (const auto& entry : shards)
    if (!sweep_.has_finished(entry.first))
      unfinished.push_back(entry.first);
  sweep_.advance(subject, devices::execution_action::announce, unfinished,
                 result);
  return sweep_.has_finished_all();
}

void job_rollout::erase(const devices::job& subject, job_step& result) {
  counter_.reset();
  const bool has_record = subject.revision != 0;
  std::vector<std::uint16_t> with_plan;
  const auto answers = store_.progress(subject.id);
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (!result.check(answers[i]) || !*answers[i])
      continue;
    if (has_record && (*answers[i])->revision > subject.revision)
      return; // The plan belongs to a later job with this ID.
    with_plan.push_back(static_cast<std::uint16_t>(i));
  }
  if (has_record && with_plan.empty() && !result.failure) {
    const text_table jobs{node_.records, devices::job_records};
    result.has_more =
      static_cast<bool>(jobs.erase(subject.id, subject.revision));
    return;
  }
  auto unswept = with_plan;
  std::erase_if(unswept, [this](std::uint16_t number) {
    return sweep_.has_finished(number) && !erased_rosters_[number].empty();
  });
  sweep_.advance(subject, devices::execution_action::erase, unswept, result);
  std::vector<shard_change> changes;
  for (const auto shard : with_plan) {
    if (!sweep_.has_finished(shard))
      continue;
    const auto is_empty =
      erase_rosters(store_, subject.id, shard, erased_rosters_[shard]);
    if (!result.check(is_empty))
      continue;
    if (*is_empty)
      changes.emplace_back(shard,
                           devices::change{devices::erase_job{subject.id}});
    else
      result.has_more = true;
  }
  if (!changes.empty())
    for (const auto& reply : store_.apply_all(std::move(changes)))
      if (result.is_applied(reply))
        result.has_more = true;
}

bool job_rollout::store(devices::job next, job_step& result) {
  const auto stored = replace_job(node_, next);
  const bool has_changed = result.check(stored) && *stored;
  result.has_more = result.has_more || has_changed;
  return has_changed;
}

void job_rollout::log(const devices::job& subject, bool is_warning,
                      const std::string& text) const {
  node_.log({.level = is_warning ? log_level::warning : log_level::info,
             .cause = "jobs",
             .text = "the job " + subject.id + ' ' + text});
}

} // namespace troupe::actors
