#include "storage/compactor.hpp"

#include <rocksdb/db.h>

#include <algorithm>
#include <memory>
#include <system_error>
#include <vector>

namespace troupe::storage {

namespace {

/// Room for indexes, the manifest and the file of options.
constexpr std::uint64_t margin_bytes = std::uint64_t{4} << 20;
/// A step may copy this much, and `bytes_per_deletion` for each deletion, which
/// may free a page in a blob file. A larger step must halve its input.
constexpr std::uint64_t cheap_step_bytes = std::uint64_t{32} << 20;
constexpr std::uint64_t bytes_per_deletion = std::uint64_t{64} << 10;

bool has_much_garbage(const std::vector<rocksdb::BlobMetaData>& blobs) {
  std::uint64_t total = 0;
  std::uint64_t garbage = 0;
  for (const auto& file : blobs) {
    total += file.total_blob_bytes;
    garbage += file.garbage_blob_bytes;
  }
  return garbage > std::min(total / 6, std::uint64_t{1} << 30);
}

} // namespace

struct compactor::step {
  family_handle family = nullptr;
  int output_level = 0;
  std::vector<std::string> names{};
  std::string first_key{};
  std::string last_key{};
  std::uint64_t input_bytes = 0;
  std::uint64_t deletions = 0;

  void add(const rocksdb::SstFileMetaData& file) {
    if (names.empty() || file.smallestkey < first_key)
      first_key = file.smallestkey;
    last_key = std::max(last_key, file.largestkey);
    names.push_back(file.name);
    input_bytes += file.size;
    deletions += file.num_deletions;
  }
};

std::uint64_t compactor::budget() const {
  std::error_code unknown;
  const auto free = std::filesystem::space(directory_, unknown).available;
  return unknown || cancelled_.load() || free < margin_bytes
           ? 0
           : (free - margin_bytes) / 2;
}

rocksdb::ColumnFamilyMetaData compactor::files_of(family_handle family) const {
  rocksdb::ColumnFamilyMetaData files;
  db_->GetColumnFamilyMetaData(family, &files);
  return files;
}

std::uint64_t compactor::live_bytes(family_handle family,
                                    rocksdb::ReadOptions how,
                                    const std::string& first,
                                    std::uint64_t limit) const {
  constexpr std::uint64_t row_overhead = 16;
  how.fill_cache = false;
  how.total_order_seek = true;
  const std::unique_ptr<rocksdb::Iterator> rows{db_->NewIterator(how, family)};
  std::uint64_t sum = 0;
  for (rows->Seek(first); rows->Valid() && sum <= limit && !cancelled_.load();
       rows->Next())
    sum += rows->key().size() + rows->value().size() + row_overhead;
  return rows->Valid() || !rows->status().ok() ? limit + 1 : sum;
}

bool compactor::has_at_most(family_handle family, std::uint64_t bytes) const {
  return live_bytes(family, {}, {}, bytes) <= bytes;
}

bool compactor::may_flush(std::uint64_t wal_bytes) const {
  const auto room = budget();
  rocksdb::ReadOptions in_memory;
  in_memory.read_tier = rocksdb::kMemtableTier;
  auto needed =
    wal_bytes / 2; // It takes from the free space before that is halved.
  for (auto* family : db_.families()) {
    needed += live_bytes(family, in_memory, {}, room);
    if (needed >= room)
      return false;
    const auto files = files_of(family);
    const auto& newest = files.levels.front().files;
    const auto trigger =
      db_->GetOptions(family).level0_file_num_compaction_trigger;
    if (!newest.empty() && static_cast<int>(newest.size()) + 1 >= trigger
        && !writes_at_most(plan(family, files, 0, newest.front()), room))
      return false;
  }
  return true;
}

compactor::step compactor::plan(family_handle family,
                                const rocksdb::ColumnFamilyMetaData& files,
                                int level,
                                const rocksdb::SstFileMetaData& file) const {
  step next{family, level};
  if (level == 0) {
    for (const auto& one : files.levels.front().files)
      next.add(one);
    next.output_level =
      db_->GetOptions(family).level_compaction_dynamic_level_bytes
        ? files.levels.back().level
        : 1;
  } else {
    next.add(file);
  }
  const auto below =
    std::find_if(files.levels.begin() + level + 1, files.levels.end(),
                 [](const auto& x) { return !x.files.empty(); });
  if (below == files.levels.end())
    return next;
  next.output_level = below->level;
  for (const auto& one : below->files)
    if (one.largestkey >= next.first_key && one.smallestkey <= next.last_key)
      next.add(one);
  return next;
}

bool compactor::writes_at_most(const step& next, std::uint64_t bytes) const {
  if (next.input_bytes <= bytes)
    return true;
  const auto end = next.last_key + '\0';
  const rocksdb::Slice bound{end};
  rocksdb::ReadOptions how;
  how.iterate_upper_bound = &bound;
  return live_bytes(next.family, how, next.first_key, bytes) < bytes;
}

// Unlike CompactRange, CompactFiles never flushes. It refuses a file that
// another compaction has taken.
bool compactor::run(const step& next) {
  rocksdb::CompactionOptions how;
  how.compression = rocksdb::kDisableCompressionOption; // as the family's
  how.output_file_size_limit =
    db_->GetOptions(next.family).target_file_size_base;
  return db_->CompactFiles(how, next.family, next.names, next.output_level)
    .ok();
}

void compactor::apply_deletions(family_handle family) {
  // Deletions above a step's input hide rows from a scan, which the step writes
  // nevertheless.
  std::uint64_t unapplied = 0;
  db_->GetIntProperty(
    family, rocksdb::DB::Properties::kNumDeletesActiveMemTable, &unapplied);
  for (int level = 0; level < db_->NumberLevels(family); ++level) {
    const auto hidden_bytes = unapplied * bytes_per_deletion;
    const auto before = files_of(family);
    for (const auto& file :
         before.levels[static_cast<std::size_t>(level)].files) {
      if (file.num_deletions == 0 || cancelled_.load())
        continue;
      const auto next = plan(family, files_of(family), level, file);
      const auto room = budget();
      const auto worth =
        std::max(next.input_bytes / 2,
                 cheap_step_bytes + next.deletions * bytes_per_deletion);
      const auto limit =
        next.input_bytes <= room ? room : room - std::min(room, hidden_bytes);
      if (next.names.empty() || !writes_at_most(next, std::min(limit, worth))
          || !run(next))
        unapplied += next.deletions;
      if (level == 0) // That step had all its files.
        break;
    }
  }
}

bool compactor::set_blob_cutoff(family_handle family, double share) {
  // A raised cutoff must not start RocksDB's own compaction, which would take
  // the file of the next step, and so end the rewrite early.
  const auto threshold = share == blob_age_cutoff ? blob_force_threshold : 1.0;
  return db_->GetOptions(family).blob_garbage_collection_age_cutoff == share
         || (budget() != 0
             && db_
                  ->SetOptions(family,
                               {{"blob_garbage_collection_age_cutoff",
                                 std::to_string(share)},
                                {"blob_garbage_collection_force_threshold",
                                 std::to_string(threshold)}})
                  .ok());
}

void compactor::rewrite_blobs(family_handle family, time_point until) {
  const auto blobs = files_of(family).blob_files;
  if (!has_much_garbage(blobs))
    return;
  const auto usual = db_->GetOptions(family).blob_garbage_collection_age_cutoff;
  while (rewrite_oldest_blobs(family, blobs.back().blob_file_number))
    if (std::chrono::steady_clock::now() >= until)
      break;
  set_blob_cutoff(family, usual);
}

bool compactor::rewrite_oldest_blobs(family_handle family, std::uint64_t last) {
  const auto files = files_of(family);
  const rocksdb::SstFileMetaData* oldest = nullptr;
  int oldest_level = 0;
  for (const auto& level : files.levels)
    for (const auto& file : level.files)
      if (const auto blob = file.oldest_blob_file_number;
          blob != 0
          && (oldest == nullptr || blob < oldest->oldest_blob_file_number)) {
        oldest = &file;
        oldest_level = level.level;
      }
  if (oldest == nullptr)
    return false;
  step next{family, oldest_level};
  if (oldest_level == 0)
    next = plan(family, files, 0, *oldest);
  else
    next.add(*oldest);
  const auto room = budget();
  auto bytes = next.input_bytes;
  std::size_t count = 0;
  for (const auto& blob : files.blob_files) {
    bytes += blob.total_blob_bytes - blob.garbage_blob_bytes;
    if (bytes > room || blob.blob_file_number > last)
      break;
    ++count;
  }
  if (count == 0
      || files.blob_files[count - 1].blob_file_number
           < oldest->oldest_blob_file_number)
    return false;
  // RocksDB rounds the number of files down.
  const auto share = (static_cast<double>(count) + 0.5)
                     / static_cast<double>(files.blob_files.size());
  return set_blob_cutoff(family, std::min(share, 1.0)) && run(next);
}

} // namespace troupe::storage
