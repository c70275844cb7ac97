#pragma once
// Where the records of the logs are stored. Inside storage/ only.

#include "storage/database.hpp"
#include "storage/log_record.hpp"
#include "storage/log_store.hpp"
#include "storage/work_queue.hpp"

#include <atomic>
#include <exception>
#include <mutex>
#include <thread>

namespace troupe::storage {

class segment_log;

/// Stores records as rows of the database, or in segments, and
/// frees their space. Thread-safe. Functions block on the disk, and
/// throw `storage_error`.
class log_files {
public:
  /// @param rows  the entries in the database.
  log_files(const log_store_options& options, database& db, shard_ranges rows);
  ~log_files();

  /// The entries at the time of opening.
  const shard_ranges& found() const noexcept { return found_; }
  bool has_segments() const noexcept { return segments_ != nullptr; }

  void read(std::uint16_t shard, std::uint64_t from,
            const log_store::entry_reader& each) const;
  std::optional<std::string> slot(std::uint16_t shard, log_slot which) const;
  /// Also throws after a failure of an earlier write or of the maintenance.
  /// @param sync  Segments are synced in any case, if the options say so.
  void write(std::span<const log_record> records, bool sync);

  // See `log_store`.
  void reclaim(const std::atomic<bool>& cancelled);
  void checkpoint(const std::filesystem::path& directory) const;
  void verify() const;
  void scrub(const scrub_pace& pace) const;
  /// Ends the maintenance. No `write` may run meanwhile.
  void stop();

private:
  void maintain(bool lacks_space, const std::atomic<bool>& cancelled);
  void compact(const std::atomic<bool>& cancelled);
  void run_keeper();

  const log_store_options& options_;
  database& db_;
  shard_ranges found_;
  std::unique_ptr<segment_log> segments_; ///< null: the log is in rows
  std::atomic<bool> stopping_{false};
  std::atomic<bool> has_deleted_rows_{false};
  work_queue<char> wake_ups_;
  std::mutex compaction_mutex_;

  mutable std::mutex write_mutex_; ///< guards all below
  std::exception_ptr failure_;
  std::thread keeper_;
};

} // namespace troupe::storage
