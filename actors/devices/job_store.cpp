#include "actors/devices/job_store.hpp"

#include "actors/devices/approval_rules.hpp"
#include "actors/devices/device_shared.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/job_driver.hpp"
#include "actors/devices/scoped_records.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "actors/routing/metadata/restore_drill.hpp"
#include "devices/catalog.hpp"
#include "devices/job_controller.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::actors {

namespace {

/// It includes the jobs that are being deleted.
std::vector<devices::job> jobs_named(const device_shared& node,
                                     std::string_view name) {
  std::vector<devices::job> jobs;
  for (const auto& row :
       records_named(node.records, devices::job_records, name))
    if (auto found = devices::job_from_record(row.value, row.revision))
      jobs.push_back(std::move(*found));
  return jobs;
}

base::error job_name_taken(const devices::job& added) {
  return {base::error_kind::conflict,
          "the job " + added.name() + " exists already"};
}

/// Fails if a job other than `added` keeps its name.
base::result<void> check_job_name(const device_shared& node,
                                  const devices::job& added) {
  for (const auto& other : jobs_named(node, added.name())) {
    if (other.id == added.id ? added.revision != 0
                             : !share_names(other.tenant, added.tenant))
      continue;
    if (other.is_deleted)
      return base::error{base::error_kind::conflict,
                         "the executions of the earlier job " + added.name()
                           + " are still being deleted; try again later"};
    auto failure = job_name_taken(added);
    if (other.tenant != added.tenant)
      failure.message += " in another namespace; choose another ID";
    return failure;
  }
  return {};
}

bool is_job_visible(const devices::job& subject, std::string_view tenant) {
  return !subject.is_deleted && (tenant.empty() || subject.tenant == tenant);
}

base::result<void> check_job_limits(const device_shared& node,
                                    const devices::job& added) {
  auto bytes = devices::to_record(added).size();
  if (bytes > job_record_bytes_max)
    return base::error{
      base::error_kind::invalid,
      "the job takes " + std::to_string(bytes) + " bytes, and the limit is "
        + std::to_string(job_record_bytes_max)
        + "; target a group or a kind, or divide the list among several jobs"};
  std::size_t open_jobs = 0;
  for (const auto& entry : node.records.all(devices::job_records))
    if (const auto other = devices::job_from_record(entry.second.value, 0);
        other && other->tenant == added.tenant && !other->is_deleted) {
      bytes += entry.second.value.size();
      if (!other->has_ended())
        ++open_jobs;
    }
  if (open_jobs >= node.options.device_limits.open_jobs_max)
    return base::error{base::error_kind::exhausted,
                       std::to_string(open_jobs)
                         + " jobs are running or paused, which is the limit "
                           "of devices.max_open_jobs; cancel one first"};
  if (bytes > job_records_bytes_max)
    return base::error{base::error_kind::exhausted,
                       "the stored jobs would exceed the limit of "
                         + std::to_string(job_records_bytes_max >> 20U)
                         + " MB; delete jobs that have ended"};
  return {};
}

/// `job_driver` repeats this for the shards that do not answer.
void send_job_plan(device_shared& node, const devices::job& subject) {
  const device_store store{node};
  std::vector<shard_change> changes;
  changes.reserve(store.shard_count());
  for (std::size_t i = 0; i < store.shard_count(); ++i)
    changes.emplace_back(
      static_cast<std::uint16_t>(i),
      devices::change{
        devices::put_job{devices::to_plan(subject), subject.cancels_running}});
  store.apply_all(std::move(changes));
}

/// Shards learn of a cancellation at once, and of a deletion only later.
base::result<void> discard_job(device_shared& node,
                               const devices::job& discarded) {
  const auto now_ms = node.options.world.wall_ms();
  const job_edit cancel = [now_ms](devices::job& subject) {
    return subject.state == devices::job_state::completed
             ? base::result<void>{}
             : devices::cancel_job(subject, true, now_ms);
  };
  for (const auto& edit : {cancel, job_edit{&devices::delete_job}}) {
    const job_edit guarded = [&](devices::job& subject) -> base::result<void> {
      if (subject.id != discarded.id)
        return no_such_name("job", discarded.name());
      return edit(subject);
    };
    if (const auto changed =
          change_job(node, discarded.name(), discarded.tenant, guarded);
        !changed && changed.error().kind != base::error_kind::not_found)
      return changed.error();
  }
  return {};
}

} // namespace

base::result<devices::job> find_job(const device_shared& node,
                                    std::string_view id,
                                    std::string_view tenant) {
  auto found = jobs_named(node, id);
  std::erase_if(found, [](const devices::job& one) { return one.is_deleted; });
  return choose_named(std::move(found), tenant, "job", id);
}

std::vector<devices::job> list_jobs(const device_shared& node,
                                    std::string_view tenant) {
  std::vector<devices::job> jobs;
  for (const auto& entry : node.records.all(devices::job_records))
    if (auto found =
          devices::job_from_record(entry.second.value, entry.second.revision);
        found && is_job_visible(*found, tenant))
      jobs.push_back(std::move(*found));
  std::sort(jobs.begin(), jobs.end(),
            [](const devices::job& left, const devices::job& right) {
              return std::tie(left.created_at_ms, left.id)
                     > std::tie(right.created_at_ms, right.id);
            });
  return jobs;
}

base::result<devices::job> create_job(device_shared& node,
                                      devices::job subject) {
  if (approval_limit(node.records, subject.tenant))
    subject.approval.status = devices::approval_status::counting;
  subject.revision = 0;
  subject.created_at_ms = node.options.world.wall_ms();
  subject.url_lifetime_s =
    static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::seconds>(
                                 node.options.device_limits.url_lifetime)
                                 .count());
  subject.id = devices::scoped_name(subject.id, subject.tenant);
  if (const auto available = check_job_name(node, subject); !available)
    return available.error();
  if (const auto allowed = check_job_limits(node, subject); !allowed)
    return allowed.error();
  const auto stored = replace_job(node, subject);
  if (!stored)
    return stored.error();
  if (!*stored)
    return job_name_taken(subject);
  // The head office and a tenant may have taken the name at the same time.
  const auto available = check_job_name(node, subject);
  if (available)
    return subject;
  const auto discarded = discard_job(node, subject);
  return discarded ? available.error() : discarded.error();
}

base::result<devices::job> change_job(device_shared& node, std::string_view id,
                                      std::string_view tenant,
                                      const job_edit& edit) {
  for (;;) {
    auto subject = find_job(node, id, tenant);
    if (!subject)
      return subject;
    if (const auto edited = edit(*subject); !edited)
      return edited.error();
    // An edit without effect is stored too, which proves that this node has
    // read the current record.
    const auto stored = replace_job(node, *subject);
    if (!stored)
      return stored.error();
    if (!*stored)
      continue;
    if (!subject->is_deleted && !subject->final_counts)
      send_job_plan(node, *subject);
    return subject;
  }
}

base::result<bool> replace_job(device_shared& node, devices::job& subject) {
  if (subject.state == devices::job_state::running
      && is_restore_drill(node.records))
    return base::error{base::error_kind::conflict, restore_drill_reason};
  auto record = devices::to_record(subject);
  if (record.size() > shard::shared_records::value_max)
    return base::error{base::error_kind::invalid,
                       "the job " + subject.name()
                         + " is too large to be stored"};
  const auto stored = text_table{node.records, devices::job_records}.put(
    subject.id, std::move(record), subject.revision, &subject.revision);
  if (!stored && !is_outdated(stored))
    return stored.error();
  return static_cast<bool>(stored);
}

base::result<void> delete_jobs_of(device_shared& node,
                                  std::string_view tenant) {
  for (const auto& subject : list_jobs(node, tenant))
    if (auto discarded = discard_job(node, subject); !discarded)
      return discarded;
  const auto rules = approval_rules(node.records);
  return rules.contains(tenant) ? rules.erase(tenant, any_revision)
                                : base::result<void>{};
}

job_references references_of_open_jobs(const device_shared& node) {
  job_references references;
  for (const auto& subject : list_jobs(node, {})) {
    if (!subject.final_counts)
      for (const auto& file : subject.files)
        references.file_ids.insert(file.id);
    if (subject.has_ended())
      continue;
    if (!subject.target.kind.empty())
      references.kinds.insert(subject.target.kind);
    if (!subject.target.group.empty())
      references.groups.insert(subject.target.group);
    for (const auto& stage : subject.stages)
      references.groups.insert(stage.groups.begin(), stage.groups.end());
  }
  return references;
}

} // namespace troupe::actors
