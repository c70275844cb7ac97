#pragma once
// The version of the data in a directory, and its number of shards.

#include "base/cluster_version.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace troupe::storage {

/// Whose data it is, where the node is a member of a cluster.
struct member_identity {
  std::string cluster;      ///< its identifier, in hex
  std::string cluster_name; ///< without blanks
  std::uint32_t node = 0;   ///< its number
  std::uint64_t starts = 0; ///< of the node, the one under way included
  std::uint32_t voters = 0; ///< nodes that counted when it ran last; 0: unknown
  bool is_edge = false; ///< the node has the role `edge`, and stores no shard
};

enum class encryption_state : std::uint8_t {
  plain,
  encrypted,
  converting, ///< The databases have files of both kinds, and must not open.
};

/// A cluster node's second copy of the file `format`.
inline constexpr auto format_copy_name = "format.copy";

/// The file `format` beside the databases.
struct data_format {
  /// The format of a new directory, whose node may join a cluster that has not
  /// finalized its upgrade.
  static constexpr std::uint32_t initial = base::oldest_cluster_version;
  /// The content of the file in a cluster's backup, so that no broker takes the
  /// backup for an empty data directory.
  static constexpr const char* backup_mark = "troupe-backup";
  /// The format is the cluster version that a program must support to open the
  /// directory. The first cluster version is written as 1, as it always was.
  std::uint32_t version = base::newest_cluster_version;
  std::uint32_t shards = 0;                ///< that keys were made with
  std::optional<member_identity> member{}; ///< none: of a node that is alone
  encryption_state encryption = encryption_state::plain;
  std::vector<std::string> topic_keys{}; ///< the patterns, in their order
  bool was_split = false;                ///< the data began with one shard

  base::cluster_version cluster_version() const noexcept {
    return version == 1 ? base::first_cluster_version
                        : static_cast<base::cluster_version>(version);
  }

  /// @throws storage_error  damaged, missing, too old or too new
  /// @throws unavailable_error  no such directory, or not for this user
  static data_format read(const std::filesystem::path& directory);
  static bool exists(const std::filesystem::path& directory);
  /// Whether the file is damaged or missing, so that `read` takes its copy.
  static bool needs_copy(const std::filesystem::path& directory);
  /// Written and synced under another name first. @throws storage_error
  void write(const std::filesystem::path& directory) const;
  /// Reads, changes and writes the file of a running node, one thread at a
  /// time.
  static void update(const std::filesystem::path& directory,
                     const std::function<void(data_format&)>& change);
};

/// Reads the format of `directory`, or writes it where there is none, and
/// refuses other numbers of shards: topics and clients hash to them.
/// @throws storage_error
void require_format(const std::filesystem::path& directory,
                    std::uint32_t shards);

/// Refuses data with other topic keys. A directory without data gets these.
/// @throws storage_error
void require_topic_keys(const std::filesystem::path& directory,
                        std::uint32_t shards,
                        const std::vector<std::string>& patterns);

/// The patterns as the value of `shards.topic_keys`.
std::string print_topic_keys(const std::vector<std::string>& patterns);

/// Makes programs that do not support `version` refuse the directory. It never
/// lowers the format.
/// @throws storage_error
void raise_format(const std::filesystem::path& directory,
                  base::cluster_version version);

} // namespace troupe::storage
