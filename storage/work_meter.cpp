#include "storage/work_meter.hpp"

namespace troupe::storage {

background_work work_meter::total() const {
  const std::lock_guard guard{mutex_};
  auto sum = total_;
  sum.stall_ns += current_stall_ns();
  return sum;
}

std::uint64_t work_meter::current_stall_ns() const {
  const std::chrono::nanoseconds lasted = clock::now() - stalled_at_;
  return stalled_families_ > 0 ? static_cast<std::uint64_t>(lasted.count()) : 0;
}

void work_meter::OnFlushCompleted(rocksdb::DB*,
                                  const rocksdb::FlushJobInfo& flush) {
  const std::lock_guard guard{mutex_};
  const auto& table = flush.table_properties;
  ++total_.flushes;
  total_.flushed_bytes +=
    table.data_size + table.index_size + table.filter_size;
  for (const auto& file : flush.blob_file_addition_infos)
    total_.flushed_bytes += file.total_blob_bytes;
}

void work_meter::OnCompactionCompleted(rocksdb::DB*,
                                       const rocksdb::CompactionJobInfo& job) {
  const std::lock_guard guard{mutex_};
  ++total_.compactions;
  total_.compaction_read_bytes +=
    job.stats.total_input_bytes + job.stats.total_blob_bytes_read;
  total_.compaction_written_bytes +=
    job.stats.total_output_bytes + job.stats.total_output_bytes_blob;
}

void work_meter::OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) {
  constexpr auto normal = rocksdb::WriteStallCondition::kNormal;
  const std::lock_guard guard{mutex_};
  if (info.condition.prev == normal && stalled_families_++ == 0) {
    ++total_.stalls;
    stalled_at_ = clock::now();
  } else if (info.condition.cur == normal) {
    total_.stall_ns += stalled_families_ == 1 ? current_stall_ns() : 0;
    --stalled_families_;
  }
}

} // namespace troupe::storage
