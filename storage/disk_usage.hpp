#pragma once
// The disk space, memory and background work of a database, for metrics.

#include <cstdint>

namespace troupe::storage {

/// Bytes of a database's files, those included that are about to be deleted.
struct disk_usage {
  std::uint64_t sst = 0;  ///< sorted rows
  std::uint64_t blob = 0; ///< large values
  std::uint64_t wal = 0;  ///< write-ahead log
  std::uint64_t segments = 0;
  std::uint64_t total() const noexcept { return sst + blob + wal + segments; }
};

/// Bytes of memory.
struct memory_usage {
  std::uint64_t memtables = 0; ///< rows that are not in a sorted file yet
  std::uint64_t cache = 0;     ///< blocks, indexes and filters of files
};

/// What RocksDB's own threads have done since a database was opened.
struct background_work {
  std::uint64_t flushes = 0; ///< Each family counts by itself.
  std::uint64_t flushed_bytes = 0;
  std::uint64_t compactions = 0;
  std::uint64_t compaction_read_bytes = 0;
  std::uint64_t compaction_written_bytes = 0;
  std::uint64_t stalls = 0;   ///< times that writes began to wait for them
  std::uint64_t stall_ns = 0; ///< includes a stall that still lasts
};

} // namespace troupe::storage
