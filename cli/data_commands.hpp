#pragma once
// `troupe data` and `troupe restore`: a data directory without a broker.
// `keys` is null if no key file is set.

#include "config/sections.hpp"
#include "storage/encryption/key_ring.hpp"

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

namespace troupe::cli {

/// Checks a data directory or a backup, and prints every problem: checksums,
/// the entries of each log, each row, the references between rows, and the
/// agreement of the shards. @returns an exit code.
int check_data(const std::filesystem::path& directory,
               const std::shared_ptr<const storage::key_ring>& keys);

/// Prints the rows of each shard by kind. @returns an exit code.
int show_data(const std::filesystem::path& directory,
              const std::shared_ptr<const storage::key_ring>& keys,
              bool as_json);

struct restore_options {
  bool is_drill = false;
  bool adopts_topic_keys = false; ///< false: the data keeps those of the backup
  std::vector<std::string> topic_keys; ///< of the configuration
  std::string downloaded_from{};       ///< the address of a backup in S3
};

/// Makes a single node's data directory from a backup of `troupe ctl backup`,
/// and checks it. The directory must have no data, and is encrypted if there
/// are keys. @returns an exit code.
int restore_data(const std::filesystem::path& backup,
                 const std::filesystem::path& directory,
                 const std::shared_ptr<const storage::key_ring>& keys,
                 const restore_options& options);

/// Downloads the backup `s3://BUCKET/PREFIX/NAME` into `node.data_dir`,
/// restores it there, and deletes the download. @returns an exit code.
int restore_from_s3(const std::string& address,
                    const config::settings& settings,
                    const std::shared_ptr<const storage::key_ring>& keys,
                    const restore_options& options);

} // namespace troupe::cli
