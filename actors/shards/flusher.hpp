#pragma once
// Writes a shard's changed rows to the state database.

#include "actors/shards/shard_replica.hpp"

#include <chrono>
#include <cstddef>

namespace troupe::actors {

/// Decides when changed rows are written, tracks how far the disk has them, and
/// then releases them from memory. Without a disk it does nothing. The caller
/// must not flush or release rows during an entry or a snapshot installation.
class flusher {
public:
  explicit flusher(shard_replica& replica)
    : reactor_(replica.here()),
      replica_(replica) {}

  /// The replica's state was just read from the disk.
  void state_loaded() noexcept;
  /// Starts the intervals. The replica must have a disk.
  void start();
  /// Counts bytes that went to the log.
  void add_logged(std::size_t bytes) noexcept { unflushed_bytes_ += bytes; }

  void flush_if_due();
  void flush();
  /// The last entry whose changes were handed to the state database.
  shard::log_index flushed() const noexcept { return flushed_; }
  /// The state database has synced the rows up to `index`.
  void note_stored(shard::log_index index) noexcept;
  /// Like `note_stored`, but the index may fall, as the rows are being
  /// replaced.
  void set_stored(shard::log_index index) noexcept { stored_ = index; }
  shard::log_index stored() const noexcept { return stored_; }

  /// Frees stored rows. No entry may be waiting, as it needs the rows that were
  /// read for it. @returns false if it was not due.
  bool release_rows_if_due();
  /// When `flush_if_due` or `release_rows_if_due` has something to do.
  shard::time_point next_due() const;

private:
  bool has_changes() const noexcept {
    return replica_.applied() != flushed_
           || replica_.state().change_count() != 0;
  }
  std::size_t device_rows() const noexcept {
    return replica_.state().device_state().rows().resident().size();
  }

  reactor& reactor_;
  shard_replica& replica_;
  shard::log_index flushed_ = 0;
  shard::log_index stored_ = 0;
  std::size_t unflushed_bytes_ = 0;
  std::size_t resident_ = 0; ///< rows in memory after the last release
  /// The device rows in memory when their number last caused a flush, less
  /// those that were released since.
  std::size_t old_device_rows_ = 0;
  unsigned releases_due_ = 0;
  std::chrono::steady_clock::time_point flushed_at_;
  /// The shard has its turn to flush at whole intervals after this time.
  std::chrono::steady_clock::time_point first_turn_;
  std::chrono::steady_clock::time_point release_at_;
};

} // namespace troupe::actors
