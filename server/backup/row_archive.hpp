#pragma once
// The row files of a cluster's backup. See docs/formats/backup.md.

#include "base/result.hpp"
#include "server/backup/backup_manifest.hpp"
#include "shard/state/rows.hpp"
#include "storage/encryption/key_ring.hpp"
#include "storage/state_store.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>

namespace troupe::server {

/// For example `session.rows.gz`.
std::string row_file_name(shard::row_family family);

/// Is called about once per megabyte. An error ends the writing.
using row_progress = std::function<base::result<void>()>;

/// Writes all rows to a new file and syncs it. It blocks on the disk.
/// @param keys  encrypt the file; null: it is plain.
/// @throws storage::storage_error  the rows cannot be read.
base::result<backup_manifest::file>
write_row_file(const std::filesystem::path& path, storage::row_cursor& rows,
               const storage::key_ring* keys, const row_progress& progress);

/// Checks that the backup is complete, and that the size and the checksum of
/// each row file are those in the manifest.
base::result<void> verify_row_files(const std::filesystem::path& directory,
                                    const backup_manifest& manifest);

/// Calls `each` with all rows of a verified backup, in the order of the
/// families and their keys. The bytes are borrowed for the call.
base::result<void> read_row_files(
  const std::filesystem::path& directory, const storage::key_ring* keys,
  const std::function<void(shard::row_family family, std::string_view key,
                           std::string_view value)>& each);

} // namespace troupe::server
