#pragma once
// state.db: the applied state of all shards of a node, as rows.

#include "storage/disk_usage.hpp"
#include "storage/error.hpp"
#include "storage/running.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rocksdb {
class Env;
}

namespace troupe::storage {

class log_progress;

struct state_store_options {
  std::filesystem::path directory; ///< created if it is missing
  /// Column families. One that is new is created; one that is there must be
  /// named. Elsewhere they are known by their position in this list.
  std::vector<std::string> families;
  /// The family that is read with `scan_groups`, if any. A group is the rows
  /// whose keys agree up to the first zero byte behind the shard.
  std::string grouped_family{};
  /// How long a write may wait to be synced, at most.
  std::chrono::milliseconds sync_interval{1000};
  /// How much may wait to be synced, in bytes: about that, and one write.
  std::size_t sync_bytes = std::size_t{16} << 20;
  /// Blocks, indexes and filters of all families together, in bytes.
  std::size_t cache_bytes = std::size_t{64} << 20;
  /// Rows not in sorted files yet, of all families together, in bytes; three
  /// times as much is the most there can be while they are moved there.
  std::size_t memtable_bytes = std::size_t{64} << 20;
  /// Called once, on the writer thread, when a write failed; nothing is written
  /// or told afterwards.
  std::function<void(std::string_view what)> on_fatal = abort_with;
  /// Files and threads of the database; null: the system's. Outlives the store.
  rocksdb::Env* env = nullptr;
  running how{}; ///< threads and clock
  /// If set, writes wait for the log as far as it says. Outlives the store.
  log_progress* log = nullptr;
};

/// One change. Keys begin with the shard, big-endian (`keys.hpp`).
struct row {
  std::uint8_t family = 0; ///< position in `state_store_options::families`
  std::string key;
  std::optional<std::string> value; ///< nullopt: delete
  /// Deletes all rows from `key` up to, but without, the key in `value`.
  bool erases_range = false;
};

/// Goes through rows in the order of their keys. For one thread at a time, but
/// no reactor. Moving it throws storage_error.
class row_cursor {
public:
  virtual ~row_cursor() = default;
  virtual void seek(std::string_view key) = 0; ///< the first one from it on
  virtual void next() = 0;                     ///< if it is `valid`
  virtual bool valid() const = 0;              ///< false at the end
  // Borrowed until it moves:
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;

  /// A cursor of `open_stepwise` pauses after about so many deleted rows.
  static constexpr std::size_t deleted_rows_max = 64;
  /// If so, it has skipped no row before `key`, which may or may not have one.
  /// There is no `value`, and only `seek` moves the cursor on.
  virtual bool has_paused() const { return false; }
};

/// The rows that the calling thread's reads have passed so far, including the
/// deleted and replaced ones that RocksDB had to skip.
std::uint64_t rows_examined_by_thread() noexcept;

/// Counters of a state store since it was opened.
struct state_counters {
  std::uint64_t writes = 0; ///< calls of `write` that were carried out
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0; ///< of keys and values
  std::uint64_t syncs = 0;
  std::uint64_t sync_ns = 0;
  std::uint64_t longest_sync = 0; ///< ns
  std::uint64_t queued = 0;       ///< writes handed over, not carried out yet
};

/// The rows that were handed over and are not written yet.
struct state_backlog {
  std::uint64_t bytes = 0;
  /// When a write ended last, or when these began to wait.
  std::chrono::steady_clock::time_point progress_at{};
};

/// The rows of all shards, in one database with one writer thread.
///
/// After a power failure the rows are those of some call of `write` and of all
/// calls before it, never of one before a sync that was told. Functions that
/// read call RocksDB on the calling thread: they block on the disk and must not
/// be called from reactors, whose file tables may be their own.
class state_store {
public:
  using listener =
    std::function<void(std::uint16_t shard, std::uint64_t applied_index)>;
  /// @returns whether to go on.
  using row_reader =
    std::function<bool(std::string_view key, std::string_view value)>;
  /// @param asked  the position of the key or group in the request.
  using batch_reader = std::function<void(
    std::size_t asked, std::string_view key, std::string_view value)>;

  /// Opens the database, creates it if there is none.
  /// @throws storage_error
  explicit state_store(state_store_options options);
  /// Stops.
  ~state_store();
  state_store(const state_store&) = delete;
  state_store& operator=(const state_store&) = delete;

  // ---- reading: any thread but reactors, at any time ------------------------
  /// The rows whose keys begin with `prefix`, in the order of their keys, as of
  /// the call, until `read` answers false. Bytes are borrowed for the call.
  /// @throws storage_error
  void scan(std::uint8_t family, std::string_view prefix,
            const row_reader& read) const;
  /// @throws storage_error
  std::optional<std::string> get(std::uint8_t family,
                                 std::string_view key) const;
  /// The rows whose keys begin with `prefix`, as of the call, to go through by
  /// `seek`. Ends before the store does.
  std::unique_ptr<row_cursor> open(std::uint8_t family,
                                   std::string_view prefix) const;
  /// Like `open`, for one pass over very many rows. It would otherwise displace
  /// the cache, and leave that much free memory in its thread's heap.
  std::unique_ptr<row_cursor> open_uncached(std::uint8_t family,
                                            std::string_view prefix) const;
  /// Like `open`, for the rows before the key `end`. RocksDB skips deleted rows
  /// one by one until it finds a row or that key, so it should be tight.
  std::unique_ptr<row_cursor> open_until(std::uint8_t family,
                                         std::string_view end) const;
  /// Like `open_until`, but each move is short; see `row_cursor::has_paused`.
  std::unique_ptr<row_cursor> open_stepwise(std::uint8_t family,
                                            std::string_view end) const;
  /// Calls `read` for each of the rows that exists. It is quicker than `get`.
  /// @throws storage_error
  void get_many(std::uint8_t family, std::span<const std::string> keys,
                const batch_reader& read) const;
  /// Calls `read` for the rows of each group of the `grouped_family`, in the
  /// order of their keys. A prefix ends with its group's zero byte.
  /// @throws storage_error
  void scan_groups(std::uint8_t family, std::span<const std::string> prefixes,
                   const batch_reader& read) const;

  // ---- writing: any thread, never blocks on the disk ------------------------
  /// Changes that belong together: they become visible, and survive, all or
  /// none. Calls are carried out in their order. Changes before `start` are
  /// written then; changes after `stop` or a failed write are dropped.
  /// @param applied_index  of the shard, with these rows; told when durable.
  void write(std::uint16_t shard, std::uint64_t applied_index,
             std::vector<row> rows);
  /// Somebody waits for what was written so far: it is synced as soon as the
  /// writer has carried it out, not when the interval ends.
  void sync_soon();
  /// Calls `f` on the writer thread, after the writes that were handed over so
  /// far and before all later ones. A cursor that `f` opens therefore has
  /// exactly those. `f` must not throw, and is dropped like a write.
  void after_writes(std::function<void()> f);
  /// Calls `derive` as `after_writes` does, and writes its rows before any
  /// others. They belong to no log entry, so the listener is not told.
  void write_derived(std::function<std::vector<row>()> derive);
  /// Deletes all rows of a shard in one synced write, and then calls `done` as
  /// `after_writes` does.
  void erase(std::uint16_t shard, std::function<void()> done);

  // ---- running --------------------------------------------------------------
  /// Begins to write. `told` is called on the writer thread (or from `step` and
  /// `stop`, if the store is stepped) after each sync, once for each shard that
  /// has written since the one before, with the greatest applied index that is
  /// durable now. It does not throw. Not from a reactor: the writer has the
  /// file table of the caller.
  void start(listener told);
  /// Only if the store is stepped, after `start`: carries out the writes that
  /// are queued, and a sync if one is due.
  /// @returns false: there was nothing to do.
  bool step();
  /// Writes and syncs queued changes, tells that and ends the writer thread.
  /// Not from the listener.
  void stop();

  // ---- beside ---------------------------------------------------------------
  /// Does what `erase` does on the calling thread, before `start`.
  /// @throws storage_error
  void erase_before_start(std::uint16_t shard);
  /// Gives back the disk space of a shard that was erased and not written
  /// since. It blocks until that is done or `cancelled` is set. Not from
  /// reactors.
  void compact(std::uint16_t shard, std::atomic<bool>& cancelled);
  /// Frees the disk space of deleted rows, as far as there is room to do so. It
  /// blocks like `compact`, and needs the writer thread. From then on, ordinary
  /// compactions move no large values, because those might not fit.
  void reclaim(const std::atomic<bool>& cancelled);
  /// Lets ordinary compactions move large values again.
  void end_reclaiming();
  /// A copy as of now that shares files with this database. The directory must
  /// not exist yet; same file system. Not from reactors; also while running.
  /// @throws storage_error
  void checkpoint(const std::filesystem::path& directory) const;
  /// Reads every file and compares its checksums. Not from reactors.
  /// @throws storage_error
  void verify() const;
  /// Does that slowly, from the disk, and also while the store runs.
  void scrub(const scrub_pace& pace) const;
  /// The error of a read that has found damage, or an empty text. Any thread.
  std::string damage() const;

  state_counters counters() const noexcept; ///< any thread
  state_backlog backlog() const noexcept;   ///< any thread
  disk_usage disk() const;                  ///< any thread, lists the directory
  memory_usage memory() const;              ///< any thread but reactors
  background_work work() const;             ///< any thread but reactors
  /// Rows of a family, roughly. Any thread but reactors.
  std::uint64_t estimated_rows(std::uint8_t family) const;
  /// Bytes that the rows from key `from` up to `to` take, roughly and as they
  /// are on the disk: compressed. Any thread but reactors.
  std::uint64_t estimated_bytes(std::uint8_t family, std::string_view from,
                                std::string_view to) const;

private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

} // namespace troupe::storage
