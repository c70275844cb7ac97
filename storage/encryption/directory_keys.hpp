#pragma once
// Which keys a data directory or a backup needs, and the checks before RocksDB
// opens it. All functions block on the disk, and throw `storage_error` or
// `unavailable_error`.

#include "storage/encryption/key_ring.hpp"

#include <array>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::storage {

inline constexpr std::array database_names{"log.db", "state.db"};
/// The copy that a conversion is writing in the directory of a database.
inline constexpr const char* conversion_file_name = "conversion.tmp";

/// Whether the name is `audit*.jsonl*`.
bool is_audit_file(const std::filesystem::path& file);

/// A file with content in a database, a row file of a cluster's backup, or an
/// encrypted file of the audit log.
struct data_file {
  std::filesystem::path path;
  std::uint64_t bytes = 0;
  bool is_encrypted = false;
  std::string key_id; ///< empty if the file is plain or its header is damaged
};

/// Reads the header of each such file. A broker may be running there.
std::vector<data_file> list_data_files(const std::filesystem::path& directory);
/// Lists the plain files of the audit log too, which earlier releases have left
/// beside encrypted data.
std::vector<data_file>
list_convertible_files(const std::filesystem::path& directory);

struct key_usage {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
};

/// By the ID of the master key. Files without one count under the empty ID.
std::map<std::string, key_usage>
usage_of_keys(const std::filesystem::path& directory);

/// Refuses a missing or wrong key for an encrypted directory, and names it.
/// @param keys  null if none are set.
void require_keys(const std::filesystem::path& directory, const key_ring* keys);

/// Is called before a broker writes to its directory. It marks a directory
/// without data as encrypted if keys are set. It refuses plain data if keys are
/// set, and encrypted data without its keys.
void prepare_encryption(const std::filesystem::path& directory,
                        std::uint32_t shards, const key_ring* keys);

/// Checks the keys of a locked directory, and repairs its torn logs.
/// @returns the keys for an `encrypted_env`, or null if the directory is plain.
std::shared_ptr<const key_ring>
unlock_directory(const std::filesystem::path& directory,
                 std::shared_ptr<const key_ring> keys);

} // namespace troupe::storage
