#pragma once
// Opens and checks a data directory, or a backup, without a broker.

#include "base/result.hpp"
#include "server/backup/backup_manifest.hpp"
#include "storage/data_format.hpp"
#include "storage/encryption/encrypted_env.hpp"
#include "storage/encryption/key_ring.hpp"
#include "storage/log_store.hpp"
#include "storage/state_store.hpp"

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

namespace troupe::cli {

/// Null if no key file is set.
using shared_keys = std::shared_ptr<const storage::key_ring>;

/// Returns the format of a directory that has both databases. Opening them
/// would create a missing one.
/// @throws storage::storage_error, storage::unavailable_error
storage::data_format require_databases(const std::filesystem::path& directory);

/// Both databases of a directory. The caller holds its `data_directory` lock.
struct databases {
  /// @throws storage::storage_error, storage::unavailable_error
  databases(const std::filesystem::path& directory, const shared_keys& keys);

  storage::data_format format;
  storage::encrypted_env env;
  storage::log_store log;
  storage::state_store state;
};

struct data_findings {
  std::vector<std::string> problems;
  /// What the operator should know, although it is no damage.
  std::vector<std::string> notes;
  /// The shards of which this member of a cluster has no replica.
  std::vector<std::uint16_t> absent;
};

/// Reads every entry and every row.
/// @throws storage::storage_error  a file does not match its checksum.
data_findings check_databases(const databases& in);

/// Whether the directory is the backup of a cluster, or a part of one.
bool is_cluster_backup(const std::filesystem::path& directory);
/// Reads the manifest of such a backup, and compares all checksums.
/// @throws storage::storage_error  its key is missing or wrong.
base::result<server::backup_manifest>
verify_cluster_backup(const std::filesystem::path& directory,
                      const shared_keys& keys);
/// Restores a verified backup to a temporary directory, and checks it there.
/// @throws shard::record_error, storage::storage_error
base::result<data_findings>
check_cluster_backup(const std::filesystem::path& directory,
                     const server::backup_manifest& manifest,
                     const shared_keys& keys);

} // namespace troupe::cli
