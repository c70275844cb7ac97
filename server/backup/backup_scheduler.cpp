#include "server/backup/backup_scheduler.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/restore_drill.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "server/backup/backup_service.hpp"
#include "server/monitoring/log.hpp"
#include "server/text/text.hpp"

#include <sstream>
#include <utility>

namespace troupe::server {

namespace {

/// The heartbeat of the running backup: its name, its uploaded bytes, and a
/// counter.
constexpr const char* backup_heartbeat_key = "backup/progress";
/// More heartbeats would often make the backup pause an idle cluster.
constexpr std::uint64_t ticks_per_backup_heartbeat = 4;
/// Only the time until the next attempt depends on this, and not safety.
constexpr std::chrono::seconds backup_silence_max{20};
constexpr std::chrono::minutes backup_deletion_retry{1};
/// The other nodes leave a due run to the leader for this time.
constexpr std::chrono::seconds backup_leader_precedence{10};
/// After this time, the status explains why a due run has not begun.
constexpr std::int64_t backup_start_late_ms = 30'000;

std::string backup_place_of(const schedule_options& options,
                            const backup_service& backups) {
  return options.upload ? options.upload->folder.address()
                        : printable(backups.root().string());
}

/// Returns why this node starts no run now, or else an empty text.
std::string backup_start_obstacle(actors::node& node, backup_service& backups) {
  const std::string advice =
    ", and no other node has started the run; give the storing nodes of the "
    "active site the section [backup]";
  if (node.options().is_edge)
    return "this is an edge node" + advice;
  if (node.shared().drain.standby.load())
    return "this node is in the standby site" + advice;
  if (node.shared().clustered() && node.shared().cut_off.load())
    return "this node does not reach a quorum";
  if (backups.stats().running)
    return "another backup on this node has to finish first";
  return {};
}

std::uint64_t uploaded_bytes_of(const actors::shared_state& shared,
                                const backup_history& history) {
  const auto heartbeat = shared.records.find(backup_heartbeat_key);
  std::istringstream in{heartbeat ? heartbeat->value : std::string{}};
  std::string name;
  std::uint64_t bytes = 0;
  in >> name >> bytes;
  return history.is_running(name) ? bytes : 0;
}

std::string overdue_message(const schedule_status& status) {
  const auto& history = status.history;
  auto text = history.kept.empty()
                ? std::string{"no scheduled backup has succeeded yet"}
                : "the last scheduled backup is from "
                    + base::print_time(history.kept.back().started_ms);
  text += ", and two runs were missed; ";
  if (!status.obstacle.empty())
    return text + status.obstacle;
  if (history.failures != 0)
    return text + "the last attempt failed: " + history.error;
  return text
         + "see troupe ctl backups schedule, and check that all nodes have "
           "backup.schedule and a correct clock";
}

} // namespace

backup_scheduler::backup_scheduler(actors::node& node, backup_service& backups,
                                   log_writer& log, schedule_options options)
  : node_(node),
    backups_(backups),
    log_(log),
    options_(std::move(options)),
    enabled_ms_(base::wall_ms()) {
  const auto report = [this](const std::string& what) {
    log_.error("backup", "the schedule has failed, and will continue: " + what);
  };
  ticker_.start({.name = "backup schedule", .on_error = report}, [this] {
    tick();
    return std::chrono::seconds{1};
  });
}

void backup_scheduler::stop() {
  ticker_.stop();
  if (!task_.valid())
    return;
  worker_->cancel_upload();
  task_.wait();
}

void backup_scheduler::set_options(schedule_options options) {
  const std::lock_guard lock(mutex_);
  if (!options_.schedule)
    enabled_ms_ = base::wall_ms();
  options_ = std::move(options);
  ++options_changes_;
}

schedule_status backup_scheduler::status() const {
  std::unique_lock lock(mutex_);
  const auto options = options_;
  const auto enabled_ms = enabled_ms_;
  lock.unlock();
  const auto& shared = node_.shared();
  schedule_status made;
  made.keep = options.keep;
  made.target = backup_place_of(options, backups_);
  made.history = read_backup_history(node_).history;
  made.uploaded_bytes = uploaded_bytes_of(shared, made.history);
  if (!options.schedule)
    return made;
  made.schedule = options.schedule->text();
  if (actors::is_restore_drill(shared.records)) {
    made.obstacle = "this broker was restored with --drill, so it makes no "
                    "scheduled backups";
    return made;
  }
  made.period = options.schedule->period();
  const auto& history = made.history;
  const auto first_ms = history.since_ms != 0 ? history.since_ms : enabled_ms;
  const auto last_ms =
    history.kept.empty() ? first_ms : history.kept.back().started_ms;
  made.is_overdue = options.schedule->is_overdue(last_ms, base::wall_ms());
  made.next_ms =
    history.kept.empty() ? first_ms : options.schedule->next_after(last_ms);
  if (!history.running && history.failures == 0
      && base::wall_ms() >= made.next_ms + backup_start_late_ms)
    made.obstacle = backup_start_obstacle(node_, backups_);
  return made;
}

backup_stats::of_schedule backup_scheduler::stats() const {
  const auto current = status();
  const auto& history = current.history;
  backup_stats::of_schedule made;
  made.period_ms = current.period.count();
  made.last_started_ms =
    history.kept.empty() ? 0 : history.kept.back().started_ms;
  made.failures = current.schedule.empty() ? 0 : history.failures;
  made.kept = history.kept.size();
  made.discarded = history.discarded.size();
  return made;
}

bool backup_scheduler::leads() const {
  const auto& shared = node_.shared();
  return !shared.clustered()
         || (!shared.cut_off.load()
             && shared.locations.leader(0)
                  == shard::node_of(shared.options.life));
}

void backup_scheduler::update_alarms(const schedule_status& status) {
  auto& alarms = node_.alarms();
  const auto now_ms = base::wall_ms();
  if (status.is_overdue)
    alarms.raise("backup_overdue", overdue_message(status), {}, now_ms);
  else
    alarms.clear("backup_overdue", now_ms);
  if (!status.schedule.empty() && status.history.failures != 0)
    alarms.raise("backup_failed",
                 "the last scheduled backup failed, and will be repeated: "
                   + status.history.error,
                 {}, now_ms);
  else
    alarms.clear("backup_failed", now_ms);
}

void backup_scheduler::tick() {
  update_alarms(status());
  std::unique_lock lock(mutex_);
  const auto options = options_;
  const auto options_changes = options_changes_;
  lock.unlock();
  if (follow_task(options))
    return;
  auto stored = read_backup_history(node_);
  const auto& history = stored.history;
  if (is_abandoned(history)) {
    stored.history.abandon();
    if (commit(stored))
      log_.warning("backup", history.error);
    return;
  }
  const auto now = std::chrono::steady_clock::now();
  const bool is_due = options.schedule && !history.running
                      && (history.kept.empty()
                          || options.schedule->is_due(
                            history.kept.back().started_ms, base::wall_ms()));
  const bool may_retry =
    now >= retry_at_ || options_changes != options_changes_at_run_;
  const bool can_start = is_due
                         && !actors::is_restore_drill(node_.shared().records)
                         && backup_start_obstacle(node_, backups_).empty();
  const bool is_standing_in =
    stands_in(stored, options, can_start, options_changes);
  if (is_standing_in || (can_start && may_retry && leads())) {
    options_changes_at_run_ = options_changes;
    start_run(std::move(stored), options);
  } else if (!history.discarded.empty()
             && (stored.revision != deleted_revision_ || now >= delete_at_)) {
    deleted_revision_ = stored.revision;
    start_task({}, options);
  }
}

bool backup_scheduler::follow_task(const schedule_options& options) {
  if (!task_.valid())
    return false;
  const auto history = read_backup_history(node_).history;
  if (task_.wait_for(std::chrono::seconds{0}) == std::future_status::ready) {
    const auto now = std::chrono::steady_clock::now();
    delete_at_ = now + backup_deletion_retry;
    if (!run_name_.empty()) {
      // This comes first, because `get` throws what has ended the task.
      if (options.schedule)
        retry_at_ = now + options.schedule->retry_delay(history.failures);
      if (task_.get())
        retry_at_ = now;
    }
    task_ = {};
    return false;
  }
  if (!history.is_running(run_name_))
    worker_->cancel_upload();
  else if (++run_ticks_ % ticks_per_backup_heartbeat == 0
           && !node_.shared().cut_off.load())
    node_.shared().records.put(backup_heartbeat_key,
                               run_name_ + ' '
                                 + std::to_string(worker_->uploaded_bytes())
                                 + ' ' + std::to_string(run_ticks_),
                               shard::put_record_command::any, {});
  return true;
}

bool backup_scheduler::is_abandoned(const backup_history& history) {
  if (!history.running)
    return false;
  if (history.running->node == node_.options().name) // It has no task.
    return !node_.shared().cut_off.load();
  const auto now = std::chrono::steady_clock::now();
  auto heard =
    history.running->name + ' '
    + std::to_string(node_.shared().records.revision_of(backup_heartbeat_key));
  if (heard != heard_ || !leads()) {
    heard_ = std::move(heard);
    heard_at_ = now;
  }
  return now - heard_at_ >= backup_silence_max;
}

bool backup_scheduler::stands_in(const stored_backup_history& stored,
                                 const schedule_options& options,
                                 bool can_start,
                                 std::uint64_t options_changes) {
  const auto now = std::chrono::steady_clock::now();
  const bool has_changed =
    std::exchange(waited_revision_, stored.revision) != stored.revision;
  const bool is_leader = leads();
  if (has_changed && !is_leader) // A reload excuses no later failure's delay.
    options_changes_at_run_ = options_changes;
  if (has_changed || is_leader || !can_start || !options.schedule) {
    waited_since_ = now;
    return false;
  }
  std::chrono::milliseconds delay = backup_leader_precedence;
  if (stored.history.failures != 0
      && options_changes == options_changes_at_run_)
    delay += options.schedule->retry_delay(stored.history.failures);
  return now - waited_since_ >= delay;
}

bool backup_scheduler::commit(const stored_backup_history& changed) {
  const auto answer = node_.shared().records.put_and_wait(
    std::string{backup_history::record_key}, changed.history.to_record(),
    changed.revision);
  return answer.what == actors::record_board::outcome::done;
}

void backup_scheduler::start_run(stored_backup_history stored,
                                 const schedule_options& options) {
  scheduled_backup run;
  run.started_ms = base::wall_ms();
  run.name = backup_name_at(scheduled_backup::name_prefix, run.started_ms) + '-'
             + base::to_hex(base::random_bytes(4));
  run.node = node_.options().name;
  run.place = backup_place_of(options, backups_);
  stored.history.begin(run);
  // The history names the backup before any file exists, so that no crash
  // leaves files that it does not know.
  if (commit(stored))
    start_task(run, options);
}

void backup_scheduler::start_task(const scheduled_backup& run,
                                  const schedule_options& options) {
  run_name_ = run.name;
  run_ticks_ = 0;
  worker_ = std::make_shared<schedule_worker>(node_, backups_, log_, options,
                                              ticker_.stop_token());
  task_ = std::async(std::launch::async, [this, run, worker = worker_] {
    const bool succeeded = run.name.empty() || worker->run(run);
    // The leader may have no schedule, and then cannot reach the bucket.
    worker->delete_discarded(leads() || !run.name.empty());
    return succeeded;
  });
}

} // namespace troupe::server
