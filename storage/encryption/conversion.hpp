#pragma once
// Encrypts, decrypts or re-encrypts the databases of a stopped node.

#include "base/result.hpp"
#include "storage/encryption/key_ring.hpp"

#include <cstddef>
#include <filesystem>
#include <functional>

namespace troupe::storage {

/// Is called before each file is copied, and again before the copy replaces it.
using conversion_progress =
  std::function<void(std::size_t files_done, std::size_t files_total)>;

/// Rewrites each file that is not in the wanted form yet. A synced copy
/// replaces the file, so an interrupted conversion can be repeated in either
/// direction, and backups that share files with the directory do not change.
///
/// The caller holds the directory's lock. Unless the directory is being
/// converted already, the caller has opened and closed its databases, so that
/// they have no torn files.
/// @param encrypts  with the active key; false: the result is plain.
/// @returns the number of rewritten files.
/// @throws storage_error, unavailable_error, std::filesystem::filesystem_error
base::result<std::size_t>
convert_directory(const std::filesystem::path& directory, const key_ring& keys,
                  bool encrypts, const conversion_progress& progress);

/// Returns when everything below the directory is on the disk.
/// @throws std::filesystem::filesystem_error
void sync_file_system(const std::filesystem::path& directory);

} // namespace troupe::storage
