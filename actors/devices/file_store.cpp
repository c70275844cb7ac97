#include "actors/devices/file_store.hpp"

#include "actors/devices/device_shared.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/job_driver.hpp"
#include "actors/devices/scoped_records.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "devices/job_offer.hpp"
#include "devices/scoped_name.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// An upload that has reported no progress for so long has lost its node.
constexpr std::int64_t upload_abandoned_ms = 5 * 60 * 1'000;
/// Keeps each call short, because its thread has other work.
constexpr std::uint32_t erased_parts_max = 128;

using named_file_record = std::pair<std::string, devices::file_record>;

std::vector<named_file_record> all_file_records(const device_shared& node) {
  const auto stored = node.records.all(devices::file_records);
  std::vector<named_file_record> records;
  records.reserve(stored.size());
  for (const auto& [key, record] : stored) {
    const auto name = key.substr(devices::file_records.size());
    records.emplace_back(name, devices::parse_file_record(name, record.value));
  }
  return records;
}

bool tenant_sees_file(std::string_view tenant,
                      const std::optional<devices::firmware_file>& file) {
  return file && (tenant.empty() || file->tenant == tenant);
}

/// Erases the last `count` of the parts, and then notes that in the record.
base::result<void> erase_last_parts(device_shared& node, std::string_view name,
                                    const devices::unused_file_parts& parts,
                                    std::uint32_t count) {
  std::vector<shard_change> changes;
  changes.reserve(count);
  for (auto index = parts.count - count; index < parts.count; ++index)
    changes.emplace_back(
      shard_of_file_part(node, parts.id, index),
      devices::change{devices::put_file_part{parts.id, index}});
  for (const auto& erased : device_store{node}.apply_all(std::move(changes)))
    if (!erased)
      return erased.error();
  return change_file_record(
    node, name, [&](devices::file_record& record) -> base::result<void> {
      if (record.unused.empty() || record.unused.front() != parts)
        return {}; // The previous leader has noted it.
      record.unused.front().count -= count;
      if (record.unused.front().count == 0)
        record.unused.erase(record.unused.begin());
      return {};
    });
}

} // namespace

std::vector<devices::firmware_file> files_named(const device_shared& node,
                                                std::string_view name) {
  std::vector<devices::firmware_file> files;
  for (const auto& row :
       records_named(node.records, devices::file_records, name))
    if (auto record = devices::parse_file_record(name, row.value); record.file)
      files.push_back(std::move(*record.file));
  return files;
}

base::result<devices::firmware_file> find_file(const device_shared& node,
                                               std::string_view name,
                                               std::string_view tenant) {
  return choose_named(files_named(node, name), tenant, "file", name);
}

std::string file_record_name(const device_shared& node, std::string_view name,
                             std::string_view owner) {
  // A tenant's file that an earlier release has stored stays in its record.
  if (const auto plain =
        node.records.find(std::string{devices::file_records}.append(name)))
    if (const auto record = devices::parse_file_record(name, plain->value);
        record.file && record.file->tenant == owner)
      return std::string{name};
  return devices::scoped_name(name, owner);
}

std::vector<devices::firmware_file> list_files(const device_shared& node,
                                               std::string_view tenant) {
  std::vector<devices::firmware_file> files;
  for (auto& [name, record] : all_file_records(node))
    if (tenant_sees_file(tenant, record.file))
      files.push_back(std::move(*record.file));
  return files;
}

base::result<void> check_file_is_unused(const device_shared& node,
                                        const devices::firmware_file& file) {
  if (references_of_open_jobs(node).file_ids.contains(file.link.id))
    return base::error{base::error_kind::conflict,
                       "a job refers to the file " + file.link.name
                         + "; wait until the job and its executions have "
                           "ended, or cancel it with force"};
  return {};
}

std::uint16_t shard_of_file_part(device_shared& node, std::string_view id,
                                 std::uint32_t index) {
  const device_store store{node};
  return static_cast<std::uint16_t>((store.shard_of(id) + std::size_t{index})
                                    % store.shard_count());
}

base::result<bool> may_download(device_shared& node, std::string_view device,
                                const devices::file_link& file) {
  const device_store store{node};
  const auto found = store.find(device);
  if (!found)
    return found.error();
  const auto& subject = *found;
  if (!subject || !subject->settings.enabled)
    return false;
  const auto open = store.find_open_executions(*subject);
  if (!open)
    return open.error();
  const auto now_ms = node.options.world.wall_ms();
  return std::any_of(open->begin(), open->end(), [&](const auto& one) {
    return devices::grants_file(one.first, one.second, file, now_ms);
  });
}

base::result<std::string> read_file_part(device_shared& node,
                                         const devices::firmware_file& file,
                                         std::uint32_t index) {
  const auto& id = file.link.id;
  const auto shard = shard_of_file_part(node, id, index);
  const auto read = [&](freshness wanted) {
    return device_store{node, {.wanted = wanted}}.find_file_part(shard, id,
                                                                 index);
  };
  // A part never changes, so any replica that has it may answer.
  auto part = read(freshness::recent);
  if (!part || !part->has_value())
    part = read(freshness::current);
  if (!part)
    return part.error();
  auto& bytes = *part;
  const auto expected_size = std::min<std::uint64_t>(
    devices::file_part_bytes,
    file.size - std::uint64_t{index} * devices::file_part_bytes);
  if (bytes && bytes->size() == expected_size)
    return std::move(*bytes);
  if (const auto current = find_file(node, file.link.name, file.tenant);
      !current || current->link != file.link)
    return base::error{base::error_kind::not_found,
                       "the file " + file.link.name
                         + " was deleted or replaced during its download"};
  return base::error{base::error_kind::internal,
                     "shard " + std::to_string(shard) + " lacks part "
                       + std::to_string(index) + " of the file "
                       + file.link.name + "; upload the file again"};
}

base::result<void> change_file_record(
  device_shared& node, std::string_view name,
  const std::function<base::result<void>(devices::file_record&)>& edit) {
  const text_table files{node.records, devices::file_records};
  for (;;) {
    std::uint64_t revision = 0;
    const auto stored = files.find(name, &revision);
    auto record = stored ? devices::parse_file_record(name, *stored)
                         : devices::file_record{};
    if (auto edited = edit(record); !edited)
      return edited;
    std::optional<std::string> value;
    if (!record.empty())
      value = devices::print_file_record(record);
    if (auto written = files.put(name, std::move(value), revision);
        !is_outdated(written))
      return written;
  }
}

base::result<void> delete_file(device_shared& node, std::string_view name,
                               std::string_view tenant) {
  const auto file = find_file(node, name, tenant);
  if (!file)
    return file.error();
  return change_file_record(
    node, file_record_name(node, name, file->tenant),
    [&](devices::file_record& record) -> base::result<void> {
      if (!record.file || record.file->tenant != file->tenant)
        return no_such_name("file", name);
      if (auto unused = check_file_is_unused(node, *record.file); !unused)
        return unused;
      record.discard_file();
      return {};
    });
}

base::result<void> delete_files_of(device_shared& node,
                                   std::string_view tenant) {
  const auto owns = [&](const std::optional<devices::firmware_file>& file) {
    return file && file->tenant == tenant;
  };
  const auto discard = [&](devices::file_record& record) -> base::result<void> {
    if (owns(record.file))
      record.discard_file();
    if (owns(record.upload))
      record.discard_upload();
    return {};
  };
  for (const auto& [name, record] : all_file_records(node))
    if (owns(record.file) || owns(record.upload))
      if (auto changed = change_file_record(node, name, discard); !changed)
        return changed;
  return {};
}

base::result<void> erase_unused_file_parts(device_shared& node) {
  const auto is_abandoned = [&](const devices::file_record& record) {
    return record.upload
           && node.options.world.wall_ms() - record.upload->written_at_ms
                > upload_abandoned_ms;
  };
  const auto discard = [&](devices::file_record& record) -> base::result<void> {
    if (is_abandoned(record))
      record.discard_upload();
    return {};
  };
  auto budget = erased_parts_max;
  for (const auto& [name, record] : all_file_records(node)) {
    base::result<void> done;
    if (is_abandoned(record)) {
      done = change_file_record(node, name, discard);
    } else if (!record.unused.empty() && budget != 0) {
      const auto& parts = record.unused.front();
      const auto count = std::min(parts.count, budget);
      budget -= count;
      done = erase_last_parts(node, name, parts, count);
    }
    if (!done)
      return done;
  }
  return {};
}

} // namespace troupe::actors
