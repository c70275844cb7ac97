#pragma once
// Counts RocksDB's flushes, compactions and stalls. Inside storage/ only.

#include "storage/disk_usage.hpp"

#include <rocksdb/listener.h>

#include <chrono>
#include <mutex>

namespace troupe::storage {

/// Listens to one database. Thread-safe.
class work_meter final : public rocksdb::EventListener {
public:
  background_work total() const;

  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo&) override;
  void OnCompactionCompleted(rocksdb::DB*,
                             const rocksdb::CompactionJobInfo&) override;
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo&) override;

private:
  using clock = std::chrono::steady_clock;
  std::uint64_t current_stall_ns() const;

  mutable std::mutex mutex_;
  background_work total_;
  int stalled_families_ = 0;
  clock::time_point stalled_at_;
};

} // namespace troupe::storage
