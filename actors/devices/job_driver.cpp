#include "actors/devices/job_driver.hpp"

#include "actors/devices/approval_rules.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_shared.hpp"
#include "actors/devices/job_rollout.hpp"
#include "actors/devices/job_store.hpp"
#include "devices/catalog.hpp"
#include "devices/job_approval.hpp"
#include "devices/row_keys.hpp"

#include <utility>

namespace troupe::actors {

namespace {
constexpr std::chrono::minutes orphan_search_interval{1};
} // namespace

job_driver::job_driver(device_shared& node)
  : node_(node),
    shards_(node.shard_count()),
    watch_(node),
    next_search_(node.options.world.now() + orphan_search_interval) {}

job_driver::~job_driver() = default;

bool job_driver::step(bool leads) {
  follow_records();
  update_alarms();
  // A rollout has a position for each shard, so a split ends it.
  if (std::exchange(shards_, node_.shard_count()) != node_.shard_count()
      || !leads) {
    for (auto& entry : jobs_)
      entry.second.rollout.reset();
    suspects_.clear();
    orphan_.rollout.reset();
  }
  if (!leads)
    return false;
  watch_waiting_jobs();
  bool has_more = false;
  for (auto& entry : jobs_) {
    if (node_.no_more_questions.load())
      return false;
    has_more = lead(entry.second) || has_more;
  }
  if (node_.options.world.now() >= next_search_)
    find_orphaned_plans();
  // If a plan without a record is not erased now, a later search finds it
  // again.
  if (orphan_.rollout
      && (node_.records.find(devices::job_record_key(orphan_.job.id))
          || !orphan_.rollout->step(orphan_.job)))
    orphan_.rollout.reset();
  return has_more || orphan_.rollout != nullptr;
}

void job_driver::follow_records() {
  auto previous = std::exchange(jobs_, {});
  for (const auto& [key, revision] :
       node_.records.revisions(devices::job_records)) {
    const auto position = jobs_.insert(jobs_.end(), previous.extract(key));
    if (position != jobs_.end() && position->second.job.revision == revision)
      continue;
    const auto stored = node_.records.find(key);
    auto parsed = stored
                    ? devices::job_from_record(stored->value, stored->revision)
                    : std::nullopt;
    if (parsed)
      jobs_[key].job = std::move(*parsed);
    else
      jobs_.erase(key);
  }
}

void job_driver::update_alarms() {
  const auto now_ms = node_.options.world.wall_ms();
  auto outdated = std::exchange(alarms_, {});
  for (const auto& entry : jobs_) {
    const auto& subject = entry.second.job;
    const auto reason = devices::shown_reason(subject);
    const auto raise = [&](const std::string& name, const std::string& text) {
      alarms_.emplace(name, reason);
      if (const auto earlier = outdated.extract(name);
          !earlier.empty() && earlier.mapped() == reason)
        return;
      const auto owner =
        subject.tenant.empty() ? "" : " of the tenant " + subject.tenant;
      node_.alarms.raise(name, "the job " + subject.name() + owner + text,
                         {{"job", subject.name()},
                          {"namespace", subject.tenant},
                          {"reason", reason}},
                         now_ms);
    };
    if (subject.has_alarm)
      raise("job_aborted:" + subject.id,
            " was aborted, because " + subject.reason
              + "; inspect them with troupe ctl job executions, and cancel or "
                "delete the job to clear this alarm");
    else if (devices::needs_approver(subject)
             || (subject.state == devices::job_state::running && !reason.empty()
                 && !subject.is_in_last_stage()))
      raise("job_waiting:" + subject.id, " waits, because " + reason);
  }
  for (const auto& entry : outdated)
    node_.alarms.clear(entry.first, now_ms);
}

void job_driver::watch_waiting_jobs() {
  std::vector<std::string> ids;
  std::vector<job_rollout*> rollouts;
  for (const auto& entry : jobs_)
    if (const auto& known = entry.second;
        known.rollout && known.rollout->is_waiting()) {
      ids.push_back(known.job.id);
      rollouts.push_back(known.rollout.get());
    }
  watch_.poll(ids, rollouts);
}

bool job_driver::lead(known_job& known) {
  const auto& subject = known.job;
  const auto store_with = [&](const auto& edit) {
    auto next = subject;
    edit(next);
    const auto stored = replace_job(node_, next);
    return stored && *stored;
  };
  const auto now_ms = node_.options.world.wall_ms();
  if (subject.has_ended() && !subject.is_deleted
      && now_ms - subject.ended_at_ms
           >= node_.options.device_limits.job_retention.count()
      && !devices::counts_toward_limit(
        subject, approval_limit(node_.records, subject.tenant), now_ms))
    return store_with([](devices::job& next) {
      next.is_deleted = true;
      next.has_alarm = false;
    });
  if (subject.final_counts && !subject.is_deleted) {
    known.rollout.reset();
    return false;
  }
  // Without a public URL, the job names one node's listener. That node may be
  // dead, so the leader puts its own URL in.
  if (!subject.files.empty() && !subject.is_deleted)
    if (const auto url = node_.devices->file_url();
        !url.empty() && url != subject.file_url
        && store_with([&](devices::job& next) { next.file_url = url; }))
      return true;
  if (!known.rollout)
    known.rollout = std::make_unique<job_rollout>(node_);
  return known.rollout->step(subject);
}

void job_driver::find_orphaned_plans() {
  next_search_ = node_.options.world.now() + orphan_search_interval;
  const device_store store{node_};
  const auto earlier = std::exchange(suspects_, {});
  row_scan range{
    .prefixes = {devices::row_prefix(devices::row_kind::job_plan)}};
  do {
    const auto page = store.scan_names(range);
    if (!page)
      return;
    for (const auto& id : page->rows)
      if (const auto key = devices::job_record_key(id);
          !jobs_.contains(key) && !node_.records.find(key))
        suspects_.insert(id);
    range.after = page->next;
  } while (!range.after.empty());
  for (const auto& id : suspects_)
    if (!orphan_.rollout && earlier.contains(id)) {
      orphan_.job.id = id;
      orphan_.job.is_deleted = true;
      orphan_.rollout = std::make_unique<job_rollout>(node_);
    }
}

} // namespace troupe::actors
