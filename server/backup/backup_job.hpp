#pragma once
// One backup, from the check of its target to its manifest.

#include "actors/node.hpp"
#include "actors/shards/backup/backup_cut.hpp"
#include "base/result.hpp"
#include "server/backup/backup_manifest.hpp"

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <stop_token>

namespace troupe::server {

/// `prepare` and `run` block, and are called one after the other. The other
/// methods are thread-safe.
class backup_job {
public:
  struct progress {
    bool copying = false; ///< false until the shards are captured
    /// Estimates of the state database, not sizes of the backup.
    std::uint64_t bytes_done = 0;
    std::uint64_t bytes_total = 0;
  };

  /// @param node  has storage, and outlives the job.
  backup_job(actors::node& node, std::filesystem::path directory);

  /// Makes the checks that can refuse the backup at once.
  /// @param checks_space  also on a single node, whose backup shares files with
  ///                      the databases if it is on the same file system.
  base::result<void> prepare(bool checks_space);
  /// Writes the backup. After a failure, the directory does not exist.
  base::result<backup_manifest> run();

  void cancel() noexcept { cancel_.request_stop(); }
  std::stop_token cancellation() const noexcept { return cancel_.get_token(); }
  progress now() const noexcept { return {copying_, done_, total_}; }
  const std::filesystem::path& directory() const noexcept { return directory_; }
  std::int64_t started_ms() const noexcept { return started_ms_; }

private:
  /// An error if the backup was cancelled or the broker stops.
  base::result<void> check_wanted() const;
  /// An error unless `bytes` fit, with a margin on the disk of the node's data.
  base::result<void> check_space(std::uint64_t bytes) const;
  base::result<void> copy_databases();
  base::result<void> copy_cluster();
  /// Makes a cut, and writes its rows. @throws actors::backup_source_lost
  base::result<void> copy_rows();
  /// Removes what an unfinished `copy_rows` has written.
  void discard_rows();
  base::result<void> finish_manifest();

  actors::node& node_;
  const std::filesystem::path directory_;
  const std::int64_t started_ms_;
  std::optional<actors::backup_cut> cut_; ///< in a cluster
  backup_manifest manifest_;
  bool created_ = false; ///< a failure has to remove the directory
  std::stop_source cancel_;
  std::atomic<bool> copying_{false};
  std::atomic<std::uint64_t> done_{0};
  std::atomic<std::uint64_t> total_{0};
};

} // namespace troupe::server
