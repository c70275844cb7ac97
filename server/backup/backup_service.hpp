#pragma once
// The backups of a node: it runs one at a time, and lists and deletes them.

#include "base/result.hpp"
#include "server/backup/backup_stats.hpp"

#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::server {

class backup_job;
class log_writer;

struct backup_status {
  enum class stage : std::uint8_t { pausing, copying, done, failed };
  std::filesystem::path directory;
  stage at = stage::failed;
  std::int64_t started_ms = 0;  ///< Unix time
  std::int64_t finished_ms = 0; ///< 0 while it runs
  std::uint64_t bytes_done = 0;
  std::uint64_t bytes_total = 0; ///< an estimate while it runs
  std::int64_t pause_ms = 0;
  std::uint32_t attempts = 0;
  std::string error;
};

/// The prefix and a time in UTC, for example `backup-20260701-120000`.
std::string backup_name_at(std::string_view prefix, std::int64_t unix_ms);

/// Thread-safe. All methods but `stats` block, so they are for worker threads.
class backup_service {
public:
  /// Takes a complete backup elsewhere. It must not throw.
  using delivery = std::function<base::result<void>(
    const std::filesystem::path& directory, const std::stop_token& cancelled)>;

  /// @param node  has started.
  /// @param root  the directory of named backups.
  backup_service(actors::node& node, const std::filesystem::path& root,
                 log_writer& log);
  ~backup_service();
  backup_service(const backup_service&) = delete;
  backup_service& operator=(const backup_service&) = delete;

  /// Writes a backup to a new directory, and returns when it is complete.
  base::result<backup_status> run(const std::filesystem::path& directory);
  /// Starts a backup below the root, and returns while it runs.
  /// @param name  empty chooses one from the time.
  base::result<backup_status> start(std::string name);
  /// Writes a backup below the root, and returns when it is complete.
  /// @param deliver  may be empty. The backup counts as running until it
  ///                 returns, and as failed if it fails.
  base::result<backup_status> run_named(const std::string& name,
                                        const delivery& deliver);
  /// Deletes a backup below the root, or cancels it if it is running.
  base::result<void> remove(const std::string& name);
  /// Whether `remove` with the directory's name would delete this directory.
  bool is_below_root(const std::filesystem::path& directory) const {
    return directory == root_ / directory.filename();
  }
  const std::filesystem::path& root() const noexcept { return root_; }
  /// The running backup, the last one, and those below the root; newest first.
  std::vector<backup_status> list() const;
  backup_stats stats() const;
  /// Cancels a running backup and waits for it. Call it before the node stops.
  void stop();

private:
  using job_ptr = std::shared_ptr<backup_job>;

  base::result<job_ptr> begin(const std::filesystem::path& directory,
                              bool checks_space);
  base::result<job_ptr> begin_named(const std::string& name);
  base::result<backup_status> complete(backup_job& job,
                                       const delivery& deliver = {});

  actors::node& node_;
  const std::filesystem::path root_;
  log_writer& log_;

  mutable std::mutex mutex_; ///< guards all that follows
  std::condition_variable finished_;
  job_ptr job_; ///< null unless a backup runs
  std::optional<backup_status> last_;
  std::uint64_t succeeded_ = 0;
  std::uint64_t failed_ = 0;
  std::thread worker_; ///< of the last `start`
};

} // namespace troupe::server
