#pragma once
// Backups in S3-compatible storage. See docs/formats/backup.md. All functions
// block, and end early if their client is stopped.

#include "base/result.hpp"
#include "net/drivers/s3_client.hpp"
#include "server/backup/backup_fence.hpp"

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::storage {
class key_ring;
} // namespace troupe::storage

namespace troupe::server {

/// A folder in a bucket.
struct s3_folder {
  static constexpr std::string_view scheme = "s3://";

  std::string bucket{};
  std::string prefix{}; ///< empty, or ends with a slash

  /// Reads `s3://BUCKET` or `s3://BUCKET/PATH`.
  static base::result<s3_folder> parse(std::string_view address);
  /// The form that `parse` reads, without a final slash.
  std::string address() const;
  /// The prefix of the objects of a backup in this folder.
  std::string prefix_of(const std::string& name) const {
    return prefix + name + '/';
  }
};

/// Stores a small object, and reads it back.
base::result<void> put_verified(net::drivers::s3_client& client,
                                const std::string& key,
                                const std::string& content);

/// Uploads each file of a complete backup, and then its manifest, to which it
/// adds the checksums of all files. It reads each object back.
/// @param fence  is checked before the manifest makes the backup complete.
/// @param uploaded  counts the bytes that have arrived.
base::result<void> upload_backup(net::drivers::s3_client& client,
                                 const std::filesystem::path& directory,
                                 const std::string& prefix, backup_fence& fence,
                                 std::atomic<std::uint64_t>& uploaded);

/// Returns the complete backups below `prefix`, as `order_backups` sorts them,
/// or nothing if `prefix` is itself a backup. It is an error if there is no
/// backup at all.
base::result<std::vector<listed_backup>>
list_backups_below(net::drivers::s3_client& client, const std::string& prefix);

/// Fills an empty directory, and compares each file with the manifest. A
/// damaged backup or a missing key is `invalid`.
/// @param keys  null if there are none.
base::result<void> download_backup(net::drivers::s3_client& client,
                                   const std::string& prefix,
                                   const std::filesystem::path& directory,
                                   const storage::key_ring* keys);

/// Aborts unfinished uploads, and deletes the manifest and then the rest.
base::result<void> delete_uploaded_backup(net::drivers::s3_client& client,
                                          const std::string& prefix);

} // namespace troupe::server
