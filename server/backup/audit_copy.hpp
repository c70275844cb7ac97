#pragma once
// Carries the files of the audit log into a backup, and out of it.

#include "base/result.hpp"
#include "storage/encryption/key_ring.hpp"

#include <filesystem>
#include <vector>

namespace troupe::server {

/// Copies the files `audit*.jsonl*` that `to` does not have yet.
/// @param keys      decrypt the files; null: the copies are exact.
/// @param encrypts  whether the active key encrypts the copies.
/// @returns the new files.
/// @throws std::filesystem::filesystem_error
base::result<std::vector<std::filesystem::path>>
copy_audit_files(const std::filesystem::path& from,
                 const std::filesystem::path& to, const storage::key_ring* keys,
                 bool encrypts = true);

} // namespace troupe::server
