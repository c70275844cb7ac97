#pragma once
// The blocking work of the backup schedule: a run, and deleting old backups.

#include "base/result.hpp"
#include "server/backup/backup_history.hpp"
#include "server/backup/schedule_options.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::server {

class backup_service;
class log_writer;

struct stored_backup_history {
  backup_history history;
  std::uint64_t revision = 0; ///< 0: there is no record
};

/// As this node has it.
stored_backup_history read_backup_history(actors::node& node);

/// Deletes or cancels a backup in `storage.backup_dir`, and takes it off the
/// list of kept backups if the schedule has made it. It blocks.
base::result<void> delete_named_backup(actors::node& node,
                                       backup_service& backups,
                                       const std::string& name);

/// Serves one task, with the options that were in force at its start. `run` and
/// `delete_discarded` block, and the other methods are thread-safe.
class schedule_worker {
public:
  /// @param stop  is requested when the broker stops.
  schedule_worker(actors::node& node, backup_service& backups, log_writer& log,
                  schedule_options options, std::stop_token stop);

  /// Makes the backup that the history has as running, and records the result.
  /// @returns whether the backup is kept.
  bool run(scheduled_backup backup);
  /// Deletes the discarded backups of this node. With `leads`, it also deletes
  /// those of other nodes that it can reach.
  void delete_discarded(bool leads);

  /// Ends the upload of `run`.
  void cancel_upload() noexcept { upload_stop_.request_stop(); }
  std::uint64_t uploaded_bytes() const noexcept { return uploaded_; }

private:
  /// Returns the size of the backup.
  base::result<std::uint64_t> make_in_folder(const std::string& name);
  base::result<std::uint64_t> make_and_upload(const std::string& name);
  /// These return whether the history can forget the backup.
  base::result<bool> delete_from_folder(const scheduled_backup& backup);
  base::result<bool> delete_from_bucket(const scheduled_backup& backup,
                                        bool leads);
  /// Repeats the change until it is committed, or until the broker stops.
  void change_history(const std::function<void(backup_history&)>& change);

  actors::node& node_;
  backup_service& backups_;
  log_writer& log_;
  const schedule_options options_;
  const std::stop_token stop_;
  std::stop_source upload_stop_;
  std::atomic<std::uint64_t> uploaded_{0};
  bool has_begun_upload_ = false;
};

} // namespace troupe::server
