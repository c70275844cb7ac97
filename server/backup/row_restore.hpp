#pragma once
// Makes a single node's databases from the backup of a cluster.

#include "base/result.hpp"
#include "server/backup/backup_manifest.hpp"
#include "storage/encryption/key_ring.hpp"

#include <filesystem>
#include <memory>

namespace troupe::server {

/// Writes both databases and the bans, but not the file `format`. After a
/// failure, the caller removes what was written.
/// @param backup  has passed `verify_row_files`.
/// @param keys    decrypt the backup, and encrypt the databases; null: both are
///                plain.
/// @throws storage::storage_error, shard::record_error,
///         std::filesystem::filesystem_error
base::result<void>
restore_rows(const std::filesystem::path& backup,
             const backup_manifest& manifest,
             const std::filesystem::path& directory,
             const std::shared_ptr<const storage::key_ring>& keys);

} // namespace troupe::server
