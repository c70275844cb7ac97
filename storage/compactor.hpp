#pragma once
// Compactions that free disk space. Inside storage/ only.

#include "storage/database.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>

namespace rocksdb {
struct ColumnFamilyMetaData;
struct ReadOptions;
struct SstFileMetaData;
} // namespace rocksdb

namespace troupe::storage {

/// The oldest share of the blob files, whose values each compaction moves.
inline constexpr double blob_age_cutoff = 0.25;
/// The share of garbage in those files at which RocksDB starts a compaction.
inline constexpr double blob_force_threshold = 0.5;

/// A compaction writes its output before it deletes its input, and a write that
/// finds no space ends the database. So this class works in steps, and takes a
/// step only if the output fits into half of the free space. It never flushes.
/// Its functions block, and one database needs one compactor at a time.
class compactor {
public:
  using family_handle = rocksdb::ColumnFamilyHandle*;
  using time_point = std::chrono::steady_clock::time_point;

  /// Borrows its arguments.
  compactor(database& db, const std::filesystem::path& directory,
            const std::atomic<bool>& cancelled)
    : db_(db),
      directory_(directory),
      cancelled_(cancelled) {}

  /// Whether the rows of a family take at most `bytes`. It reads that many.
  bool has_at_most(family_handle family, std::uint64_t bytes) const;
  /// Whether there is room for a flush of all families, and for the compactions
  /// that RocksDB then starts.
  /// @param wal_bytes  that a new write-ahead log allocates
  bool may_flush(std::uint64_t wal_bytes) const;
  /// Moves the deletions in sorted files down to the rows that they cover.
  void apply_deletions(family_handle family);
  /// A blob file stays until none of its values is in use. While the files have
  /// much garbage, this moves the values of the oldest ones to new files.
  void rewrite_blobs(family_handle family,
                     time_point until = time_point::max());
  /// Sets the oldest share of the blob files, whose values compactions move.
  bool set_blob_cutoff(family_handle family, double share);

private:
  struct step;

  /// How many bytes a step may write; 0 after a cancellation.
  std::uint64_t budget() const;
  rocksdb::ColumnFamilyMetaData files_of(family_handle family) const;
  /// Adds up the rows from key `first` on, until the sum exceeds `limit`.
  std::uint64_t live_bytes(family_handle family, rocksdb::ReadOptions how,
                           const std::string& first, std::uint64_t limit) const;
  /// Plans to merge a file, or all of level 0, into the next level with files.
  step plan(family_handle family, const rocksdb::ColumnFamilyMetaData& files,
            int level, const rocksdb::SstFileMetaData& file) const;
  bool writes_at_most(const step& next, std::uint64_t bytes) const;
  bool run(const step& next);
  /// @returns false if there is no further step for the blob files up to
  /// `last`.
  bool rewrite_oldest_blobs(family_handle family, std::uint64_t last);

  database& db_;
  const std::filesystem::path& directory_;
  const std::atomic<bool>& cancelled_;
};

} // namespace troupe::storage
