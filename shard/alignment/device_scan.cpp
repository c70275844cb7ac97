// Compares the device rows of each shard with the cluster metadata.

#include "base/secrets.hpp"
#include "devices/file_record.hpp"
#include "devices/job_controller.hpp"
#include "devices/row_keys.hpp"
#include "shard/alignment/scan_context.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::shard {

namespace {

template <class Row>
storage::row stored_device_row(std::uint16_t shard, const std::string& key,
                               const Row& row) {
  return {static_cast<std::uint8_t>(row_family::applied),
          device_row_key(shard, key), encode_device_row(row)};
}

template <class Row>
std::optional<Row> read_device_row(const scan_context& context,
                                   std::uint16_t shard,
                                   const std::string& key) {
  const auto value =
    context.rows.get(row_family::applied, device_row_key(shard, key));
  if (!value)
    return std::nullopt;
  return decode_device_row<Row>(*value);
}

void replace_record(const scan_context& context, std::string key,
                    std::string value) {
  context.repairs.apply(shared_records::shard,
                        put_record_command{std::move(key), std::move(value),
                                           put_record_command::any});
}

// ---- kinds and devices ------------------------------------------------------

/// A command would not replace a copy with a higher revision, so the rows are
/// written directly.
void compare_kinds(scan_context& context) {
  const auto& policy_of = context.options.readers.policy_of;
  context.for_each_record(
    devices::kind_records,
    [&](std::string_view name, const shared_record& record) {
      const auto kind =
        devices::kind_from_record(name, record.revision, record.value);
      const auto policy =
        policy_of
          ? policy_of(kind, context.records)
          : devices::kind_policy{kind.name, kind.version, kind.missing_after_s};
      const auto key = devices::row_key(devices::row_kind::kind_policy, name);
      for (std::uint16_t shard = 0; shard < context.options.shards; ++shard) {
        if (read_device_row<devices::kind_policy>(context, shard, key)
            == policy)
          continue;
        context.report.add(mismatch::kind_copy, name);
        context.repairs.write(shard, {stored_device_row(shard, key, policy)});
      }
    });
}

/// A later kind of the same name must not admit a device unnoticed, and no
/// operator would find a device in a group that does not exist.
void compare_device(scan_context& context, std::uint16_t shard,
                    devices::device&& stored) {
  auto& settings = stored.settings;
  const auto& records = context.records;
  if (!settings.enabled
      || (records.contains(devices::kind_key(settings.kind))
          && (settings.group.empty()
              || records.contains(devices::group_key(settings.group)))))
    return;
  context.report.add(mismatch::device, stored.name);
  settings.enabled = false;
  devices::put_devices repair;
  repair.items.push_back(
    {std::move(stored.name), stored.id, stored.version, std::move(settings)});
  context.change_devices(shard, devices::change{std::move(repair)});
}

// ---- jobs -------------------------------------------------------------------

enum class job_repair : std::uint8_t {
  store_canceled, ///< Rewrites the executions whose cancellation is derived.
  cancel,         ///< Cancels the executions that are still open.
  erase,          ///< Erases all executions, the rosters and the plan.
};

void end_executions(scan_context& context, std::uint16_t shard,
                    const std::string& job, job_repair what) {
  const bool erases = what == job_repair::erase;
  const auto canceled =
    read_device_row<devices::job_progress>(
      context, shard, devices::row_key(devices::row_kind::job_progress, job))
      .value_or(devices::job_progress{})
      .cancellation;
  const auto action = erases ? devices::execution_action::erase
                             : devices::execution_action::cancel_open;
  for (std::size_t i = 0; i < devices::execution_status_count; ++i) {
    const auto status = static_cast<devices::execution_status>(i);
    const bool is_open = devices::is_open(status) && !canceled.covers(status);
    if (!erases
        && !(what == job_repair::cancel ? is_open : canceled.covers(status)))
      continue;
    context.for_each_device_row(
      shard,
      devices::row_prefix(devices::row_kind::execution_index, job,
                          devices::key_part(status)),
      [&](std::string_view key, std::string_view /*value*/) {
        if (is_open)
          context.report.add(mismatch::execution, job);
        devices::update_executions repair{job, action};
        repair.names.emplace_back(devices::last_part(key));
        context.change_devices(shard, devices::change{std::move(repair)});
      });
  }
  if (!erases)
    return;
  context.report.add(mismatch::job_copy, job);
  context.for_each_device_row(
    shard, devices::row_prefix(devices::row_kind::roster_entry, job),
    [&](std::string_view /*key*/, std::string_view value) {
      devices::update_roster repair{.job = job, .erases = true};
      repair.entries.push_back(decode_device_row<devices::roster_entry>(value));
      context.change_devices(shard, devices::change{std::move(repair)});
    });
  context.change_devices(shard, devices::change{devices::erase_job{job}});
}

/// Whether the plan is that of an earlier or a later job with the same ID.
bool is_plan_of_other_job(const devices::job_plan& plan,
                          const devices::job& recorded) {
  return plan.document != recorded.document || plan.files != recorded.files
         || plan.sets_desired != recorded.sets_desired
         || (plan.revision > recorded.revision
             && (recorded.is_deleted || recorded.final_counts.has_value()));
}

/// The job's driver would wait for the lost revision of the record.
void replace_newer_plan(scan_context& context, std::uint16_t shard,
                        const devices::job& recorded) {
  const auto plan_key =
    devices::row_key(devices::row_kind::job_plan, recorded.id);
  const auto progress_key =
    devices::row_key(devices::row_kind::job_progress, recorded.id);
  auto progress =
    read_device_row<devices::job_progress>(context, shard, progress_key)
      .value_or(devices::job_progress{});
  progress.revision = recorded.revision;
  if (!recorded.has_ended())
    progress.cancellation = {};
  context.report.add(mismatch::job_copy, recorded.id);
  context.repairs.write(
    shard, {stored_device_row(shard, plan_key, devices::to_plan(recorded)),
            stored_device_row(shard, progress_key, progress)});
}

/// A plan that is only older than its record is left to the job's driver.
void compare_plan(scan_context& context, std::uint16_t shard,
                  const devices::job_plan& plan) {
  const auto record = context.records.find(devices::job_record_key(plan.id));
  if (record == context.records.end())
    return end_executions(context, shard, plan.id, job_repair::erase);
  const auto recorded =
    devices::job_from_record(record->second.value, record->second.revision);
  if (!recorded)
    return;
  if (is_plan_of_other_job(plan, *recorded))
    return end_executions(context, shard, plan.id, job_repair::erase);
  if (!recorded->has_ended()) // A canceled execution must not open again.
    end_executions(context, shard, plan.id, job_repair::store_canceled);
  if (recorded->final_counts) // Its driver never looks at it again.
    end_executions(context, shard, plan.id, job_repair::cancel);
  else if (plan.revision > recorded->revision)
    replace_newer_plan(context, shard, *recorded);
}

// ---- firmware files ---------------------------------------------------------

struct part_counts {
  std::uint32_t recorded = 0; ///< The parts below this index have an owner.
  std::uint32_t stored = 0;   ///< those of them that a shard has
};
using parts_by_upload = std::map<std::string, part_counts, std::less<>>;

parts_by_upload recorded_parts(const scan_context& context) {
  parts_by_upload parts;
  context.for_each_record(
    devices::file_records,
    [&parts](std::string_view name, const shared_record& stored) {
      auto record = devices::parse_file_record(name, stored.value);
      // This lists the parts of all members in one place.
      record.discard_file();
      record.discard_upload();
      for (const auto& owned : record.unused)
        parts[owned.id].recorded = owned.count;
    });
  return parts;
}

/// Counts the parts in one shard, and erases those that no record names.
void compare_parts(scan_context& context, std::uint16_t shard,
                   parts_by_upload& parts) {
  const auto prefix = devices::row_prefix(devices::row_kind::file_part);
  context.for_each_device_row(
    shard, prefix, [&](std::string_view key, std::string_view /*value*/) {
      const auto rest = key.substr(prefix.size());
      const auto id = rest.substr(0, rest.find('\0'));
      const auto index = base::to_number(devices::last_part(key));
      if (!index)
        throw record_error{"the key of a part of a file has no index"};
      if (const auto known = parts.find(id);
          known != parts.end() && *index < known->second.recorded) {
        ++known->second.stored;
        return;
      }
      context.report.add(mismatch::file_part, id);
      context.change_devices(shard, devices::change{devices::put_file_part{
                                      std::string{id}, *index}});
    });
}

/// Discards the files that lack a part. The broker erases their other parts.
/// @returns the upload IDs of the complete files.
std::set<std::string> compare_files(scan_context& context) {
  auto parts = recorded_parts(context);
  for (std::uint16_t shard = 0; shard < context.options.shards; ++shard)
    compare_parts(context, shard, parts);
  std::set<std::string> complete;
  context.for_each_record(
    devices::file_records,
    [&](std::string_view name, const shared_record& stored) {
      auto record = devices::parse_file_record(name, stored.value);
      if (!record.file)
        return;
      if (const auto& counts = parts[record.file->link.id];
          counts.stored == counts.recorded) {
        complete.insert(record.file->link.id);
        return;
      }
      context.report.add(mismatch::file, name);
      record.discard_file();
      replace_record(context, std::string{devices::file_records}.append(name),
                     devices::print_file_record(record));
    });
  return complete;
}

/// A job refers to one upload, so uploading the file again would not help it.
void compare_files_of_jobs(scan_context& context,
                           const std::set<std::string>& complete) {
  const auto is_lost = [&complete](const devices::file_link& file) {
    return !complete.contains(file.id);
  };
  context.for_each_record(
    devices::job_records,
    [&](std::string_view id, const shared_record& stored) {
      auto job = devices::job_from_record(stored.value, stored.revision);
      if (!job || job->has_ended() || job->is_deleted)
        return;
      const auto lost =
        std::find_if(job->files.begin(), job->files.end(), is_lost);
      if (lost == job->files.end())
        return;
      context.report.add(mismatch::job_without_file, id);
      devices::abort_job(*job,
                         "its file " + lost->name + " was lost in a recovery",
                         context.options.wall_ms);
      replace_record(context, devices::job_record_key(id),
                     devices::to_record(*job));
    });
}

} // namespace

void scan_devices(scan_context& context) {
  compare_kinds(context);
  compare_files_of_jobs(context, compare_files(context));
  for (std::uint16_t shard = 0; shard < context.options.shards; ++shard) {
    context.for_each_device_row(
      shard, devices::row_prefix(devices::row_kind::job_plan),
      [&](std::string_view /*key*/, std::string_view value) {
        compare_plan(context, shard,
                     decode_device_row<devices::job_plan>(value));
      });
    context.for_each_device_row(
      shard, devices::row_prefix(devices::row_kind::device),
      [&](std::string_view /*key*/, std::string_view value) {
        compare_device(context, shard,
                       decode_device_row<devices::device>(value));
      });
  }
}

} // namespace troupe::shard
