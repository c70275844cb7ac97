#pragma once
// The thread that writes state.db. Inside storage/ only.

#include "storage/counter.hpp"
#include "storage/database.hpp"
#include "storage/state_store.hpp"
#include "storage/wal_pages.hpp"
#include "storage/work_queue.hpp"

#include <atomic>
#include <chrono>
#include <map>
#include <thread>
#include <vector>

namespace troupe::storage {

/// A request of a shard.
struct state_task {
  std::uint16_t shard = 0;
  std::uint64_t applied_index = 0;
  std::vector<row> rows;
  bool only_syncs = false;      ///< soon: the other members have nothing
  std::function<void()> call{}; ///< if set, there are no rows to write
  bool erases = false;          ///< all rows of `shard`, before `call`
  std::size_t bytes = 0;        ///< of `rows`; set by `push`
  bool flushes = false;         ///< begins a flush, before `call`
  std::function<std::vector<row>()> derive{}; ///< if set, it makes the `rows`
  bool drops_deletions = false;               ///< see `drop_deletions_soon`
};

/// Carries out tasks in order, syncs now and then, tells. Borrows its
/// arguments.
///
/// Writes are not synced one by one, so a power failure cuts the write-ahead
/// log somewhere. That is right as long as there is one such log: with two the
/// end of the first could be lost and the second be there, and RocksDB would
/// not notice the hole. So a new one is begun only here, by a flush right after
/// a sync, and RocksDB's own limits are too high to make it begin one.
class state_writer {
public:
  state_writer(const state_store_options& options, database& db)
    : options_(options),
      db_(db) {}
  ~state_writer() { stop(); }

  void push(state_task task);
  /// Deleted rows have slowed a read. The families that have many in memory are
  /// flushed, so that a compaction can drop them. Any thread.
  void drop_deletions_soon();
  /// Deletes all rows of the shard, with nothing left of that in memory. On the
  /// writer thread, or before `start`. @returns false if it has failed.
  bool erase(std::uint16_t shard);
  void start(state_store::listener told);
  bool step();
  void stop();
  state_counters counters() const noexcept;
  state_backlog backlog() const noexcept;
  /// How many rows and ranges it has deleted. Any thread.
  std::uint64_t deletions() const noexcept { return deletions_.value(); }

private:
  using clock = std::chrono::steady_clock;

  // All of the following: on the writer thread, or that of `step`. A function
  // that answers false has failed; there must be no further call then.
  void run();
  bool carry_out();
  bool is_held_by_log() const;
  bool await_log();
  bool sync_is_due() const;
  bool write(const state_task& task);
  /// Takes the files of `row_files`.
  bool replace(const state_task& task);
  bool flush_if_full(std::size_t written);
  bool begin_flush();
  bool
  flush_families(const std::vector<rocksdb::ColumnFamilyHandle*>& families);
  bool flush_deletions();
  bool sync();
  void fail(const std::string& what);

  const state_store_options& options_;
  database& db_;
  wal_pages pages_{db_, options_.directory};
  work_queue<state_task> queue_;
  std::thread thread_;
  bool running_ = false; ///< started, not stopped, and no write has failed
  state_store::listener told_;
  std::vector<state_task> tasks_;                   ///< under way
  std::map<std::uint16_t, std::uint64_t> unsynced_; ///< applied index by shard
  std::optional<clock::time_point> sync_due_;
  std::size_t unsynced_bytes_ = 0;
  /// By family, since its last flush.
  std::vector<std::size_t> unflushed_deletions_ =
    std::vector<std::size_t>(options_.families.size());
  std::size_t logged_bytes_ = 0; ///< since all families were flushed
  clock::time_point earliest_drop_ = clock::time_point::min();
  std::size_t unchecked_ = 0; ///< bytes written since the memtables were asked

  std::atomic<std::uint64_t> pushed_{0};
  std::atomic<std::uint64_t> queued_bytes_{0};
  std::atomic<clock::time_point> progress_at_{};
  counter writes_;
  counter rows_;
  counter deletions_;
  counter bytes_;
  counter syncs_;
  counter sync_ns_;
  counter longest_sync_;
};

} // namespace troupe::storage
