#pragma once
// log.db: the log entries of all shards of a node.

#include "storage/disk_usage.hpp"
#include "storage/error.hpp"
#include "storage/log_progress.hpp"
#include "storage/running.hpp"
#include "storage/write_timer.hpp"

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

namespace rocksdb {
class Env;
}

namespace troupe::storage {

struct log_store_options {
  std::filesystem::path directory; ///< created if it is missing
  /// Whether a group is on the disk, and not only with the operating system,
  /// before it is told. Without, a power failure may also leave a log with a
  /// gap, which the next start refuses.
  bool sync = true;
  /// A quarter of the bytes that are kept in memory before they move to sorted
  /// files; six times as much is the most there can be when the disk is slow.
  /// Entries that are trimmed sooner never move.
  std::size_t memtable_bytes = std::size_t{16} << 20;
  /// Whether entries are trimmed too late for that, as they are in a cluster.
  /// Then each `memtable_bytes` move at once, and three times as much is the
  /// most.
  bool keeps_entries = false;
  /// Called once, on the writer thread, when a write failed; nothing is written
  /// or told afterwards.
  std::function<void(std::string_view what)> on_fatal = abort_with;
  /// Files and threads of the database; null: the system's. Outlives the store.
  rocksdb::Env* env = nullptr;
  running how{}; ///< threads and clock
  /// Whether gigabytes of entries may stay, as they do for a standby site.
  bool keeps_long_logs = false;
  /// With `keeps_entries`: a new file whose entries are this old is compacted
  /// without waiting for more files, which frees what was trimmed. It copies
  /// all entries that are kept.
  std::chrono::seconds compaction_delay{60};
  /// Groups go to segment files instead of the database (ADR 51). A store that
  /// has used them once always does, and older programs must not open it.
  bool uses_segments = false;
  /// Of a segment with small groups. One with large groups has four times that.
  std::uint64_t segment_bytes = std::uint64_t{4} << 20;
  /// Differs after each loss of the page cache; 0: that cannot be told.
  std::uint64_t boot = 0;
  /// If set, called before `on_fatal` when the cause is damage.
  std::function<void(const damage_error&)> on_damage{};
};

/// A number for `log_store_options::boot` from the kernel's boot ID.
std::uint64_t current_boot();

/// The message to a shard: an entry (or, with index 0, the hard state given
/// last) is on the disk.
struct appended {
  /// This index says that `log_store::begin_erasing` is on the disk.
  static constexpr std::uint64_t erased = ~std::uint64_t{0};
  std::uint16_t shard = 0;
  std::uint64_t index = 0; ///< 0: the hard state
  friend bool operator==(const appended&, const appended&) = default;
};

/// Counters of a log store since it was opened.
struct log_counters {
  std::uint64_t groups = 0;        ///< synced writes
  std::uint64_t entries = 0;       ///< hard states included
  std::uint64_t bytes = 0;         ///< of entries, without keys
  std::uint64_t write_ns = 0;      ///< in writes, nearly all of it is fsync
  std::uint64_t longest_write = 0; ///< ns
  std::uint64_t largest_group = 0; ///< entries
};

/// The log entries and the hard state of all shards, in one database with one
/// writer thread: whatever the shards hand over while a write is on its way to
/// the disk goes there together with the next one.
///
/// The indexes of a shard's entries are without gaps. Functions that read call
/// RocksDB on the calling thread: they block on the disk and must not be called
/// from reactors, whose file tables may be their own.
class log_store {
public:
  using listener = std::function<void(std::span<const appended>)>;
  /// @returns whether to go on.
  using entry_reader =
    std::function<bool(std::uint64_t index, std::span<const std::uint8_t>)>;

  /// Opens the database, creates it if there is none, and checks it.
  /// @throws storage_error
  explicit log_store(log_store_options options);
  /// Stops.
  ~log_store();
  log_store(const log_store&) = delete;
  log_store& operator=(const log_store&) = delete;

  // ---- what was there when the store was opened -----------------------------
  /// 0 if the shard has no entries.
  std::uint64_t first_index(std::uint16_t shard) const;
  /// 0 if the shard has no entries.
  std::uint64_t last_index(std::uint16_t shard) const;

  // ---- reading: any thread but reactors, at any time ------------------------
  /// The entries of a shard beginning with `from`, in order, until `read`
  /// answers false. Bytes are borrowed for the call.
  /// @throws storage_error
  void read(std::uint16_t shard, std::uint64_t from,
            const entry_reader& read) const;
  /// @throws storage_error
  std::optional<std::string> hard(std::uint16_t shard) const;
  /// What `trim` or `restart` left in place of the entries before the first.
  /// @throws storage_error
  std::optional<std::string> beginning(std::uint16_t shard) const;
  /// The value of `set_lost`. @throws storage_error
  std::optional<std::string> lost(std::uint16_t shard) const;

  // ---- writing: any thread, never blocks on the disk ------------------------
  // Entries that are handed over before `start` are written then; entries after
  // `stop` or a failed write are dropped.

  /// The next entry of a shard. An empty log begins with any index but 0. The
  /// index after the last one is the only other that is right: anything else is
  /// refused as a failed write, since it would leave a log that cannot be read.
  log_ticket append(std::uint16_t shard, std::uint64_t index,
                    std::string bytes);
  /// Entries from `from` on give way to others: the next one to append is
  /// `from`. They may be there again after a power failure until something
  /// handed over later is told. An index that was trimmed is refused as a
  /// failed write.
  void truncate(std::uint16_t shard, std::uint64_t from);
  /// Replaces the hard state of a shard (Raft's term, vote and commit).
  log_ticket set_hard(std::uint16_t shard, std::string bytes);
  /// Stores what a repaired replica remembers of its lost entries. An empty
  /// value deletes it. Not told.
  void set_lost(std::uint16_t shard, std::string bytes);
  /// Entries up to `up_to` are not needed any more. They go with a later group,
  /// or after a moment, and may be there again after a power failure.
  /// @param beginning  takes the place of these entries, in the same write;
  ///                   empty: nothing does.
  void trim(std::uint16_t shard, std::uint64_t up_to,
            std::string beginning = {});
  /// All entries of a shard go, and `beginning` takes their place, in one
  /// write: the next one to append is the one behind `last`. Not told. The old
  /// ones may be there again after a power failure until something handed over
  /// later is told.
  void restart(std::uint16_t shard, std::uint64_t last, std::string beginning);
  /// Deletes everything of a shard, and marks it as being erased, in one write.
  /// That is told as `appended::erased`. Nothing else may be handed over for
  /// the shard until `finish_erasing`.
  void begin_erasing(std::uint16_t shard);
  /// Has the writer time a small write to a temporary file, so that `timing`
  /// describes the disk while no entries are written.
  void probe();

  // ---- running --------------------------------------------------------------
  /// Begins to write. `told` is called on the writer thread (or from `step` and
  /// `stop`, if the store is stepped), once per group, with what is on the disk
  /// now in the order of the calls. It does not throw. Not from a reactor: the
  /// writer has the file table of the caller.
  void start(listener told);
  /// Only if the store is stepped, after `start`: writes the queued requests
  /// as one group, or trims that are due.
  /// @returns false: there was nothing to do.
  bool step(std::size_t requests_max = SIZE_MAX);
  /// Writes all queued entries, tells that and ends the writer thread. Not from
  /// the listener.
  void stop();

  // ---- beside ---------------------------------------------------------------
  /// Whether the shard has the mark of `begin_erasing`, so that its rows in the
  /// state store are to be deleted too. Not from reactors.
  /// @throws storage_error
  bool is_erasing(std::uint16_t shard) const;
  /// Removes that mark, and waits for the disk. Not from reactors.
  /// @throws storage_error
  void finish_erasing(std::uint16_t shard);
  /// Frees the disk space of trimmed entries, as far as there is room to do so.
  /// It blocks until that is done or `cancelled` is set. Not from reactors.
  void reclaim(const std::atomic<bool>& cancelled);
  /// A copy as of now that shares files with this database. The directory must
  /// not exist yet; same file system. Not from reactors; also while running.
  /// @throws storage_error
  void checkpoint(const std::filesystem::path& directory) const;
  /// Reads every file and compares its checksums. Not from reactors.
  /// @throws storage_error
  void verify() const;
  /// Does that slowly, from the disk, and also while the store runs.
  void scrub(const scrub_pace& pace) const;

  /// Includes a group before the listener is told of it.
  log_progress& progress() noexcept;
  log_counters counters() const noexcept; ///< any thread
  write_times timing() const;             ///< any thread; of entries and probes
  disk_usage disk() const;                ///< any thread, lists the directory
  memory_usage memory() const;            ///< any thread but reactors

private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

} // namespace troupe::storage
