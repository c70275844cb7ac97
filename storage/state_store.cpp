#include "storage/state_store.hpp"

#include "storage/compactor.hpp"
#include "storage/database.hpp"
#include "storage/keys.hpp"
#include "storage/reader.hpp"
#include "storage/state_writer.hpp"
#include "storage/work_meter.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>

#include <algorithm>
#include <mutex>
#include <thread>
#include <utility>

namespace troupe::storage {

namespace {

constexpr std::size_t kib = std::size_t{1} << 10;
constexpr std::size_t mib = std::size_t{1} << 20;

/// A compaction that falls behind stalls the writes, which leaves it the
/// processors. Flushes keep their priority.
class yielding_compactions final : public rocksdb::EventListener {
public:
  void OnCompactionBegin(rocksdb::DB*,
                         const rocksdb::CompactionJobInfo&) override {
    lower_thread_priority();
  }
};

rocksdb::DBOptions options_of(const state_store_options& given,
                              std::shared_ptr<work_meter> meter) {
  auto options = common_options(given.env);
  options.listeners.push_back(std::move(meter));
  options.listeners.push_back(std::make_shared<yielding_compactions>());
  // Nobody was told of what is beyond a torn record: it is applied again, from
  // the log.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  // As much as no limit: only the writer begins a new write-ahead log.
  options.max_total_wal_size = std::uint64_t{1} << 40;
  // Would be allocated by the size of the limits, and spares a write that is
  // synced once a second next to nothing.
  options.allow_fallocate = false;
  options.max_open_files = 512; // what an open file needs is in the cache
  return options;
}

rocksdb::CompressionType compression() {
  const auto known = rocksdb::GetSupportedCompressions();
  return std::find(known.begin(), known.end(), rocksdb::kLZ4Compression)
             != known.end()
           ? rocksdb::kLZ4Compression
           : rocksdb::kNoCompression;
}

/// See `state_store_options::grouped_family`. The Bloom filters then have these
/// prefixes too, so a seek reads only the files that have rows of its group.
class group_prefix final : public rocksdb::SliceTransform {
public:
  const char* Name() const override { return "troupe.group"; }
  bool InDomain(const rocksdb::Slice& key) const override {
    return size_in(key) != 0;
  }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    return {key.data(), size_in(key)};
  }

private:
  static std::size_t size_in(const rocksdb::Slice& key) {
    const auto end = key.ToStringView().find('\0', sizeof(std::uint16_t));
    return end == std::string_view::npos ? 0 : end + 1;
  }
};

void shape_levels(std::string_view name, rocksdb::ColumnFamilyOptions& family) {
  // Messages pass through in order. Elsewhere, a few changed rows overlap the
  // whole first level, which must therefore not grow with the fleet.
  const bool is_queue = name == "backlog" || name == "message";
  family.max_bytes_for_level_base = (is_queue ? 256 : 16) * mib;
  family.target_file_size_base = (is_queue ? 32 : 8) * mib;
  // A scan has to pass each deleted row, so files with many are compacted soon.
  // In the fleet's families that costs much, and the log waits for no such
  // scan.
  const bool is_looked_up = name == "applied" || name == "session"
                            || name == "filter" || name == "holder";
  const auto deletions = is_looked_up ? 8 * many_deletions : many_deletions;
  family.table_properties_collector_factories = {
    rocksdb::NewCompactOnDeletionCollectorFactory(2 * deletions, deletions)};
}

std::vector<rocksdb::ColumnFamilyDescriptor>
families_of(const state_store_options& given) {
  auto table = lookup_table_options();
  table.block_cache = rocksdb::NewLRUCache(given.cache_bytes);
  // Otherwise they stay in memory for each file, and grow with the rows.
  table.cache_index_and_filter_blocks = true;

  rocksdb::ColumnFamilyOptions family;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  family.compression = compression();
  // Never reached: see state_writer.hpp.
  family.write_buffer_size = 4 * given.memtable_bytes;
  family.max_write_buffer_number = 3;
  // What a family with rows takes at least, and there are a dozen of them.
  family.arena_block_size = std::min(256 * kib, given.memtable_bytes / 64);
  // With sizes that follow the last level at most about a tenth of the disk is
  // taken by rows that were replaced.
  family.level_compaction_dynamic_level_bytes = true;
  // What was deleted in a part that is never written again goes in a day.
  family.periodic_compaction_seconds = 24 * 60 * 60;

  family.enable_blob_files = true;
  family.min_blob_size = 4 * kib;
  family.blob_file_size = 64 * mib;
  family.blob_compression_type = compression();
  family.enable_blob_garbage_collection = true;
  family.blob_garbage_collection_age_cutoff = blob_age_cutoff;
  family.blob_garbage_collection_force_threshold = blob_force_threshold;

  std::vector<rocksdb::ColumnFamilyDescriptor> all;
  for (const auto& name : given.families) {
    // Streams append to this family, and erase ranges behind them. By default,
    // RocksDB 7 compacts a file the later, the more rows its ranges erase.
    family.compaction_pri = name == "applied" ? rocksdb::kOldestSmallestSeqFirst
                                              : rocksdb::kMinOverlappingRatio;
    family.prefix_extractor =
      name == given.grouped_family ? std::make_shared<group_prefix>() : nullptr;
    shape_levels(name, family);
    all.emplace_back(name, family);
  }
  return all;
}

/// Has the writer begin a flush, and waits for its end.
/// @returns false if it was cancelled, or has failed or hung.
bool flush_through(state_writer& writer, database& db,
                   const std::atomic<bool>& cancelled) {
  const auto has_begun = std::make_shared<std::atomic<bool>>(false);
  writer.push({.rows = {},
               .call = [has_begun] { has_begun->store(true); },
               .flushes = true});
  for (int i = 0; i < 3'000 && !cancelled.load(); ++i) {
    std::uint64_t waiting = 0;
    if (has_begun->load()
        && db->GetAggregatedIntProperty(
          rocksdb::DB::Properties::kNumImmutableMemTable, &waiting)
        && waiting == 0)
      return true;
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
  return false;
}

} // namespace

struct state_store::impl {
  explicit impl(state_store_options given)
    : options(std::move(given)),
      db(options.directory, "state", options_of(options, meter),
         families_of(options)),
      writer(options, db) {
    // The count depends on RocksDB's threads, and a simulation must repeat.
    if (!options.how.stepped)
      db.on_many_deletions = [this] { writer.drop_deletions_soon(); };
  }

  const state_store_options options;
  const std::shared_ptr<work_meter> meter = std::make_shared<work_meter>();
  database db;
  state_writer writer;
  std::mutex compacting; ///< is held while a `compactor` exists
  std::uint64_t flushed_deletions =
    0; ///< by `reclaim`; guarded by `compacting`
};

state_store::state_store(state_store_options options)
  : impl_(std::make_unique<impl>(std::move(options))) {}

state_store::~state_store() = default;

void state_store::scan(std::uint8_t family, std::string_view prefix,
                       const row_reader& read) const {
  impl_->db.scan(family, prefix, prefix, read);
}

std::optional<std::string> state_store::get(std::uint8_t family,
                                            std::string_view key) const {
  return impl_->db.get(family, key);
}

std::unique_ptr<row_cursor> state_store::open(std::uint8_t family,
                                              std::string_view prefix) const {
  return impl_->db.open(family, prefix);
}

std::unique_ptr<row_cursor>
state_store::open_uncached(std::uint8_t family, std::string_view prefix) const {
  return impl_->db.open_until(family, end_of_prefix(prefix), 0, false);
}

std::unique_ptr<row_cursor>
state_store::open_until(std::uint8_t family, std::string_view end) const {
  return impl_->db.open_until(family, end);
}

std::unique_ptr<row_cursor>
state_store::open_stepwise(std::uint8_t family, std::string_view end) const {
  return impl_->db.open_until(family, end, row_cursor::deleted_rows_max);
}

void state_store::get_many(std::uint8_t family,
                           std::span<const std::string> keys,
                           const batch_reader& read) const {
  impl_->db.get_many(family, keys, read);
}

void state_store::scan_groups(std::uint8_t family,
                              std::span<const std::string> prefixes,
                              const batch_reader& read) const {
  impl_->db.scan_groups(family, prefixes, read);
}

void state_store::write(std::uint16_t shard, std::uint64_t applied_index,
                        std::vector<row> rows) {
  impl_->writer.push({shard, applied_index, std::move(rows)});
}

state_backlog state_store::backlog() const noexcept {
  return impl_->writer.backlog();
}

void state_store::sync_soon() { impl_->writer.push({0, 0, {}, true}); }

void state_store::after_writes(std::function<void()> f) {
  impl_->writer.push({0, 0, {}, false, std::move(f)});
}

void state_store::write_derived(std::function<std::vector<row>()> derive) {
  impl_->writer.push({.rows = {}, .derive = std::move(derive)});
}

void state_store::erase(std::uint16_t shard, std::function<void()> done) {
  impl_->writer.push({shard, 0, {}, false, std::move(done), true});
}

void state_store::erase_before_start(std::uint16_t shard) {
  if (!impl_->writer.erase(shard))
    throw storage_error{impl_->db.text("cannot delete the rows of shard "
                                       + std::to_string(shard))};
}

void state_store::compact(std::uint16_t shard, std::atomic<bool>& cancelled) {
  const auto first = key_of(shard);
  // The end is inclusive. A key of the next shard in memory would make RocksDB
  // flush by itself, which `state_writer` must prevent.
  const auto last = first + std::string(16, '\xff');
  const rocksdb::Slice from{first};
  const rocksdb::Slice to{last};
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.canceled = &cancelled;
  const std::lock_guard lock(impl_->compacting);
  compactor files{impl_->db, impl_->options.directory, cancelled};
  for (auto* family : impl_->db.families()) {
    if (!impl_->db->CompactRange(how, family, &from, &to).ok())
      return; // the periodic compactions free the rest
    files.rewrite_blobs(family);
  }
}

void state_store::reclaim(const std::atomic<bool>& cancelled) {
  // The next call goes on, after the deletions that have come meanwhile.
  constexpr std::chrono::seconds rewrite_duration{10};
  auto& db = impl_->db;
  const std::lock_guard lock(impl_->compacting);
  compactor files{db, impl_->options.directory, cancelled};
  for (auto* family : db.families())
    if (!files.set_blob_cutoff(family, 0))
      return;
  if (const auto deletions = impl_->writer.deletions();
      deletions != impl_->flushed_deletions) {
    if (!files.may_flush(0) || !flush_through(impl_->writer, db, cancelled))
      return;
    impl_->flushed_deletions = deletions;
  }
  for (auto* family : db.families())
    files.apply_deletions(family);
  const auto until = std::chrono::steady_clock::now() + rewrite_duration;
  for (auto* family : db.families())
    files.rewrite_blobs(family, until);
}

void state_store::end_reclaiming() {
  const std::atomic<bool> never_cancelled{false};
  const std::lock_guard lock(impl_->compacting);
  compactor files{impl_->db, impl_->options.directory, never_cancelled};
  for (auto* family : impl_->db.families())
    files.set_blob_cutoff(family, blob_age_cutoff);
}

void state_store::start(listener told) { impl_->writer.start(std::move(told)); }

bool state_store::step() { return impl_->writer.step(); }

void state_store::stop() { impl_->writer.stop(); }

void state_store::checkpoint(const std::filesystem::path& directory) const {
  impl_->db.checkpoint(directory);
}

void state_store::verify() const { impl_->db.verify(); }

void state_store::scrub(const scrub_pace& pace) const { impl_->db.scrub(pace); }

std::string state_store::damage() const { return impl_->db.damage(); }

state_counters state_store::counters() const noexcept {
  return impl_->writer.counters();
}

background_work state_store::work() const { return impl_->meter->total(); }

disk_usage state_store::disk() const { return impl_->db.disk(); }

memory_usage state_store::memory() const { return impl_->db.memory(); }

std::uint64_t state_store::estimated_rows(std::uint8_t family) const {
  std::uint64_t rows = 0;
  impl_->db->GetIntProperty(impl_->db.family(family),
                            rocksdb::DB::Properties::kEstimateNumKeys, &rows);
  return rows;
}

std::uint64_t state_store::estimated_bytes(std::uint8_t family,
                                           std::string_view from,
                                           std::string_view to) const {
  rocksdb::SizeApproximationOptions how;
  how.include_memtables = true;
  const rocksdb::Range range{{from.data(), from.size()},
                             {to.data(), to.size()}};
  std::uint64_t bytes = 0;
  impl_->db->GetApproximateSizes(how, impl_->db.family(family), &range, 1,
                                 &bytes);
  return bytes;
}

} // namespace troupe::storage
