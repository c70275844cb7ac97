#pragma once
// One RocksDB instance. Inside storage/ only.

#include "storage/disk_usage.hpp"
#include "storage/error.hpp"

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rocksdb {
class ColumnFamilyHandle;
class DB;
class Env;
class Status;
struct BlockBasedTableOptions;
struct ColumnFamilyDescriptor;
struct DBOptions;
} // namespace rocksdb

namespace troupe::storage {

class manifest_seal;
class row_cursor;

/// The settings that all databases of a node share.
/// @param env  null: the system's.
rocksdb::DBOptions common_options(rocksdb::Env* env);

/// Whether RocksDB has found a wrong checksum or size, misses a file, or cannot
/// read a block.
bool is_damage(const rocksdb::Status& status);

/// The layout of sorted files whose rows are looked up through a block cache.
rocksdb::BlockBasedTableOptions lookup_table_options();

/// Skipping this many deleted rows takes a read about a millisecond.
inline constexpr std::size_t many_deletions = 4'096;

/// An open database with column families known by their position, and whatever
/// is the same for all stores. Thread-safe, as RocksDB is; blocks on the disk.
class database {
public:
  using row_reader =
    std::function<bool(std::string_view key, std::string_view value)>;
  using batch_reader = std::function<void(
    std::size_t asked, std::string_view key, std::string_view value)>;

  /// @param kind  of data, for messages and for the mark that is left in
  /// it.
  /// @throws storage_error
  database(std::filesystem::path directory, std::string_view kind,
           const rocksdb::DBOptions& options,
           std::vector<rocksdb::ColumnFamilyDescriptor> families);
  ~database();
  database(const database&) = delete;
  database& operator=(const database&) = delete;

  rocksdb::DB* operator->() const noexcept { return db_.get(); }
  rocksdb::ColumnFamilyHandle* family(std::size_t position) const {
    return families_[position];
  }
  const std::vector<rocksdb::ColumnFamilyHandle*>& families() const noexcept {
    return families_;
  }

  /// Rows from `from` on whose keys begin with `prefix`, until `each` answers
  /// false.
  /// @throws storage_error
  void scan(std::size_t family, std::string_view prefix, std::string_view from,
            const row_reader& each) const;
  /// @throws storage_error
  std::unique_ptr<row_cursor> open(std::size_t family,
                                   std::string_view prefix) const;
  /// @throws storage_error
  std::optional<std::string> get(std::size_t family,
                                 std::string_view key) const;
  // As in `state_store`:
  std::unique_ptr<row_cursor> open_until(std::size_t family,
                                         std::string_view end,
                                         std::size_t deleted_max = 0,
                                         bool fills_cache = true) const;
  void get_many(std::size_t family, std::span<const std::string> keys,
                const batch_reader& each) const;
  void scan_groups(std::size_t family, std::span<const std::string> prefixes,
                   const batch_reader& each) const;
  /// @throws storage_error
  void checkpoint(const std::filesystem::path& directory) const;
  /// Takes sorted files, listed by family, all or none, for good. What is in
  /// memory has to be in files already.
  rocksdb::Status take(const std::vector<std::vector<std::string>>& files);
  /// Reads every file and compares its checksums. @throws storage_error
  void verify() const;
  /// Does that slowly, from the disk, and with the write-ahead logs.
  void scrub(const scrub_pace& pace) const;
  /// Throws `message`, as a `damage_error` if `why` is damage.
  [[noreturn]] void fail(const std::string& message,
                         const rocksdb::Status& why) const;
  /// Throws the error of a read, and keeps it for `damage`.
  [[noreturn]] void fail_to_read(const rocksdb::Status& why) const;
  /// The error of a read or compaction that has found damage, or an empty text.
  std::string damage() const;
  /// Ends the automatic compactions if one has found damage. It would be
  /// repeated without end, and writes would wait for it.
  void stop_failing_compactions();
  disk_usage disk() const;
  memory_usage memory() const;

  /// Is called by a cursor that has paused, or has skipped `many_deletions` in
  /// one move. Set it before the first read.
  std::function<void()> on_many_deletions;

  /// "the log database in /var/lib/troupe/log.db: <problem>".
  std::string text(std::string_view problem) const;
  std::string text(std::string_view problem, const rocksdb::Status& why) const;

private:
  class damage_listener;

  bool is_state() const noexcept { return kind_ == "state"; }
  std::string note_read_error(const rocksdb::Status& why) const;
  void refuse_others(const rocksdb::DBOptions& options) const;
  void open(const rocksdb::DBOptions& options,
            std::vector<rocksdb::ColumnFamilyDescriptor> families);
  bool has_mark(rocksdb::DB& db) const;
  void mark_if_new();
  void find_large_values();
  std::string mark() const;
  [[noreturn]] void fail_to_open(const rocksdb::Status& why) const;
  void finish_flush() const;
  void close();

  std::filesystem::path directory_;
  std::string kind_;
  std::shared_ptr<manifest_seal> seal_;
  std::unique_ptr<rocksdb::DB> db_;
  rocksdb::ColumnFamilyHandle* default_family_ = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  mutable std::mutex damage_mutex_;
  mutable std::string damage_;
  std::atomic<bool> has_failed_compaction_{false};
};

} // namespace troupe::storage
