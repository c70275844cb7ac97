#pragma once
// Carries the files of the audit log into a backup, and out of it.

#include "base/result.hpp"
#include "storage/encryption/key_ring.hpp"

#include <cstdint>
#include <filesystem>
#include <vector>

namespace troupe::server {

enum class copy_direction : std::uint8_t { into_backup, out_of_backup };

/// Copies the files `audit*.jsonl*` that `to` does not have yet. They are plain
/// in a data directory.
/// @param keys  encrypt and decrypt the files of the backup; may be null.
/// @returns the new files.
/// @throws std::filesystem::filesystem_error
base::result<std::vector<std::filesystem::path>>
copy_audit_files(const std::filesystem::path& from,
                 const std::filesystem::path& to, const storage::key_ring* keys,
                 copy_direction direction);

} // namespace troupe::server
