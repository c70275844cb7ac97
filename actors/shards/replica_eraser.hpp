#pragma once
// Deletes the log and the rows of a replica that was closed.

#include "actors/shards/shard_access.hpp"

#include <cstddef>

namespace troupe::actors {

/// The log goes first, in a write that leaves a mark. The mark goes last, so a
/// start after a crash finds either the whole replica or the mark, and then
/// `node_storage` deletes the rest. Belongs to its reactor.
class replica_eraser {
public:
  explicit replica_eraser(shard_access& access) : access_(access) {}

  /// The replica has flushed its rows and is gone.
  /// @param open_reads  how many answers of the disk it still expected.
  void begin(std::size_t open_reads);
  /// No new replica may be opened meanwhile.
  bool is_active() const noexcept { return is_erasing_ || open_reads_ != 0; }

  /// The disk has answered a read of the closed replica.
  void read_finished() noexcept { --open_reads_; }
  /// The log's store has reported `storage::appended::erased`.
  void log_erased();

private:
  /// On a thread that may wait for the disk.
  void collect_filters();

  shard_access& access_;
  bool is_erasing_ = false;
  std::size_t open_reads_ = 0;
};

} // namespace troupe::actors
