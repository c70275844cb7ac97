#include "storage/log_store.hpp"

#include "storage/database.hpp"
#include "storage/keys.hpp"
#include "storage/log_writer.hpp"
#include "storage/wal_tail.hpp"

#include <rocksdb/db.h>
#include <rocksdb/table.h>

#include <fstream>
#include <utility>

namespace troupe::storage {

namespace {

constexpr std::size_t mib = std::size_t{1} << 20;
constexpr std::size_t more_than_all_logs = std::size_t{1} << 40;

/// Whether what the write-ahead logs have stays in memory when they are read,
/// and the logs with it. Usually it is moved to sorted files at once. But one
/// message may have 256 MB, which would be written and then read again before
/// anybody could connect. Only such a one makes a log that is larger than what
/// is kept in memory.
bool stays_in_memory(const log_store_options& given) {
  return largest_wal(given.directory, given.env) > given.memtable_bytes;
}

rocksdb::DBOptions options_of(const log_store_options& given, bool stays) {
  auto options = common_options(given.env);
  options.wal_recovery_mode =
    rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  // The hard state hardly ever fills its memtable; this makes it let go of old
  // write-ahead logs. It is twice what moves to a file at once.
  options.max_total_wal_size =
    (given.keeps_entries ? 2 : 8) * given.memtable_bytes;
  options.avoid_flush_during_recovery = stays;
  // Room is set aside by the size of what may be in memory (`families_of`).
  options.allow_fallocate = !stays;
  return options;
}

/// For damage that RocksDB does not see.
const std::filesystem::path& checked_directory(const log_store_options& given,
                                               bool stays) {
  check_wal_tails(given.directory, given.env);
  if (stays) // no sorted file is synced in their place
    sync_wals(given.directory, given.env);
  return given.directory;
}

std::vector<rocksdb::ColumnFamilyDescriptor>
families_of(const log_store_options& given, bool stays) {
  rocksdb::BlockBasedTableOptions table;
  table.no_block_cache = true; // read once, from the first to the last
  if (given.keeps_long_logs)   // the index of every block stays in memory
    table.block_size = mib / 8;

  rocksdb::ColumnFamilyOptions entry;
  entry.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  entry.compression = rocksdb::kNoCompression;
  // Entries live for a second or so. What is trimmed while it is in memory is
  // dropped on the way to a file, and four memtables go there together, so that
  // the later ones can trim the first. The rest is soon read again by a
  // compaction that leaves out what was trimmed meanwhile. Measured with 70
  // MB/s of entries, messages of 64 bytes: with four, and a state that is
  // synced every 16 MiB, the node writes 327 bytes for each message; with two,
  // and a state that is synced once a second, 411.
  entry.write_buffer_size = given.memtable_bytes;
  entry.min_write_buffer_number_to_merge = 4;
  entry.max_write_buffer_number = 6;
  entry.level0_file_num_compaction_trigger = 2;

  if (given.keeps_entries) { // compactions stay as rare as they are otherwise
    entry.min_write_buffer_number_to_merge = 1;
    entry.max_write_buffer_number = 3;
    entry.level0_file_num_compaction_trigger = 8;
    // New files go straight to the last level. The mark of a trim would wait in
    // a level above the entries that it covers until that level is full.
    entry.level_compaction_dynamic_level_bytes = true;
    entry.max_bytes_for_level_base = 16 * given.memtable_bytes;
    entry.ttl = static_cast<std::uint64_t>(given.compaction_delay.count());
  }

  auto hard = entry;
  hard.write_buffer_size = 1 * mib;
  if (stays) // until `impl` has opened it
    entry.write_buffer_size = more_than_all_logs;
  return {{"entry", entry}, {"hard", hard}};
}

/// @throws storage_error  for entries that are missing.
shard_ranges ranges_in(const database& db) {
  shard_ranges found;
  db.scan(log_family::entry, {}, {}, [&](std::string_view key, auto) {
    if (key.size() != 10)
      throw damage_error{db.text("has a key of " + std::to_string(key.size())
                                 + " bytes among its entries, which Troupe "
                                   "did not write: it is damaged")};
    const auto shard = get<std::uint16_t>(key);
    const auto index = get<std::uint64_t>(key, 2);
    const auto [at, first_one] =
      found.try_emplace(shard, index_range{index, index});
    if (!first_one) {
      if (index != at->second.last + 1)
        throw damage_error{db.text(
          "shard " + std::to_string(shard) + " has entry "
          + std::to_string(at->second.last) + " and then "
          + std::to_string(index)
          + ": those between are missing, so it is damaged; restore the data "
            "directory from a backup")};
      at->second.last = index;
    }
    return true;
  });
  return found;
}

} // namespace

std::uint64_t current_boot() {
  std::string id;
  std::ifstream{"/proc/sys/kernel/random/boot_id"} >> id;
  return id.empty() ? 0 : std::hash<std::string>{}(id);
}

struct log_store::impl {
  explicit impl(log_store_options given)
    : options(std::move(given)),
      stays(stays_in_memory(options)),
      db(checked_directory(options, stays), "log", options_of(options, stays),
         families_of(options, stays)),
      files(options, db, ranges_in(db)),
      writer(options, db, files) {
    if (!stays)
      return;
    const auto status = db->SetOptions(
      db.family(log_family::entry),
      {{"write_buffer_size", std::to_string(options.memtable_bytes)}});
    if (!status.ok())
      throw storage_error{db.text("cannot be set up", status)};
    writer.move_when_trimmed();
  }

  index_range range(std::uint16_t shard) const {
    const auto& found = files.found();
    const auto at = found.find(shard);
    return at == found.end() ? index_range{0, 0} : at->second;
  }

  const log_store_options options;
  const bool stays;
  database db;
  log_files files;
  log_writer writer;
};

log_store::log_store(log_store_options options)
  : impl_(std::make_unique<impl>(std::move(options))) {}

log_store::~log_store() = default;

std::uint64_t log_store::first_index(std::uint16_t shard) const {
  return impl_->range(shard).first;
}

std::uint64_t log_store::last_index(std::uint16_t shard) const {
  return impl_->range(shard).last;
}

void log_store::read(std::uint16_t shard, std::uint64_t from,
                     const entry_reader& read) const {
  impl_->files.read(shard, from, read);
}

std::optional<std::string> log_store::hard(std::uint16_t shard) const {
  return impl_->files.slot(shard, log_slot::hard);
}

std::optional<std::string> log_store::beginning(std::uint16_t shard) const {
  return impl_->files.slot(shard, log_slot::beginning);
}

std::optional<std::string> log_store::lost(std::uint16_t shard) const {
  return impl_->files.slot(shard, log_slot::lost);
}

log_ticket log_store::append(std::uint16_t shard, std::uint64_t index,
                             std::string bytes) {
  return impl_->writer.push(
    {log_task::kind::append, shard, index, std::move(bytes)});
}

void log_store::truncate(std::uint16_t shard, std::uint64_t from) {
  impl_->writer.push({log_task::kind::truncate, shard, from, {}});
}

log_ticket log_store::set_hard(std::uint16_t shard, std::string bytes) {
  return impl_->writer.push({log_task::kind::hard, shard, 0, std::move(bytes)});
}

void log_store::set_lost(std::uint16_t shard, std::string bytes) {
  impl_->writer.push({log_task::kind::lost, shard, 0, std::move(bytes)});
}

void log_store::trim(std::uint16_t shard, std::uint64_t up_to,
                     std::string beginning) {
  impl_->writer.push(
    {log_task::kind::trim, shard, up_to, std::move(beginning)});
}

void log_store::restart(std::uint16_t shard, std::uint64_t last,
                        std::string beginning) {
  impl_->writer.push(
    {log_task::kind::restart, shard, last, std::move(beginning)});
}

void log_store::begin_erasing(std::uint16_t shard) {
  impl_->writer.push({log_task::kind::erase, shard, 0, {}});
}

bool log_store::is_erasing(std::uint16_t shard) const {
  return impl_->files.slot(shard, log_slot::erasing).has_value();
}

void log_store::finish_erasing(std::uint16_t shard) {
  const auto record = log_record::unset(shard, log_slot::erasing);
  impl_->files.write({&record, 1}, impl_->options.sync);
}

void log_store::start(listener told) { impl_->writer.start(std::move(told)); }

bool log_store::step(std::size_t requests_max) {
  return impl_->writer.step(requests_max);
}

void log_store::stop() { impl_->writer.stop(); }

void log_store::checkpoint(const std::filesystem::path& directory) const {
  impl_->files.checkpoint(directory);
}

void log_store::reclaim(const std::atomic<bool>& cancelled) {
  impl_->files.reclaim(cancelled);
}

void log_store::verify() const { impl_->files.verify(); }

void log_store::scrub(const scrub_pace& pace) const {
  impl_->files.scrub(pace);
}

void log_store::probe() {
  impl_->writer.push({log_task::kind::probe, 0, 0, {}});
}

write_times log_store::timing() const { return impl_->writer.timing(); }

log_progress& log_store::progress() noexcept {
  return impl_->writer.progress();
}

log_counters log_store::counters() const noexcept {
  return impl_->writer.counters();
}

disk_usage log_store::disk() const { return impl_->db.disk(); }

memory_usage log_store::memory() const { return impl_->db.memory(); }

} // namespace troupe::storage
