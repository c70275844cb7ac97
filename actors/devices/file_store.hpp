#pragma once
// Firmware files: a metadata record each, and parts in all shards.

#include "base/result.hpp"
#include "devices/file_record.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

struct device_shared;

// A `tenant` sees only its own files. An empty one sees all.

// ---- These read only the cluster metadata, and do not block. ---------------

/// The complete files of all owners that have this name.
std::vector<devices::firmware_file> files_named(const device_shared& node,
                                                std::string_view name);
/// Finds a complete file; see `choose_named`.
base::result<devices::firmware_file> find_file(const device_shared& node,
                                               std::string_view name,
                                               std::string_view tenant);
/// The name of the record that has or would have this owner's file.
std::string file_record_name(const device_shared& node, std::string_view name,
                             std::string_view owner);
/// The complete files, by name.
std::vector<devices::firmware_file> list_files(const device_shared& node,
                                               std::string_view tenant);
/// Fails with `conflict` while a job that has not ended refers to the file.
base::result<void> check_file_is_unused(const device_shared& node,
                                        const devices::firmware_file& file);
std::uint16_t shard_of_file_part(device_shared& node, std::string_view id,
                                 std::uint32_t index);

// ---- These block. ----------------------------------------------------------

/// Whether the device is enabled, and has an execution that needs the file now.
base::result<bool> may_download(device_shared& node, std::string_view device,
                                const devices::file_link& file);

/// Returns exactly the bytes that the part must have.
base::result<std::string> read_file_part(device_shared& node,
                                         const devices::firmware_file& file,
                                         std::uint32_t index);

/// Changes the record of a `file_record_name`, unless `edit` fails. `edit` is
/// called again if another change has come first.
base::result<void> change_file_record(
  device_shared& node, std::string_view name,
  const std::function<base::result<void>(devices::file_record&)>& edit);

/// The file's URLs stop working at once, and its parts are erased later.
base::result<void> delete_file(device_shared& node, std::string_view name,
                               std::string_view tenant);
/// Deletes the files and uploads of a tenant, also if jobs refer to them.
base::result<void> delete_files_of(device_shared& node,
                                   std::string_view tenant);

/// Erases some parts of deleted files and abandoned uploads. The leader of
/// shard 0 calls it once a second.
base::result<void> erase_unused_file_parts(device_shared& node);

} // namespace troupe::actors
