#include "storage/log_files.hpp"

#include "storage/compactor.hpp"
#include "storage/keys.hpp"
#include "storage/segments/segment_log.hpp"

#include <rocksdb/db.h>

#include <future>
#include <pthread.h>

namespace troupe::storage {

log_files::log_files(const log_store_options& options, database& db,
                     shard_ranges rows)
  : options_(options),
    db_(db),
    found_(std::move(rows)) {
  if (!options.uses_segments && !segment_log::exists_in(db))
    return;
  segments_ = std::make_unique<segment_log>(options_, db_, found_);
  found_ = segments_->ranges();
}

log_files::~log_files() { stop(); }

void log_files::stop() {
  stopping_.store(true);
  wake_ups_.close();
  if (keeper_.joinable())
    keeper_.join();
}

void log_files::read(std::uint16_t shard, std::uint64_t from,
                     const log_store::entry_reader& each) const {
  if (const auto* segments = segments_.get())
    return segments->read(shard, from, each);
  db_.scan(log_family::entry, key_of(shard), key_of(shard, from),
           [&](std::string_view key, std::string_view value) {
             return each(get<std::uint64_t>(key, 2),
                         {reinterpret_cast<const std::uint8_t*>(value.data()),
                          value.size()});
           });
}

std::optional<std::string> log_files::slot(std::uint16_t shard,
                                           log_slot which) const {
  const auto* segments = segments_.get();
  return segments != nullptr
           ? segments->slot(shard, which)
           : db_.get(log_family::hard, slot_key(shard, which));
}

void log_files::write(std::span<const log_record> records, bool sync) {
  std::unique_lock lock{write_mutex_};
  if (failure_)
    std::rethrow_exception(failure_);
  if (!segments_)
    return write_rows(db_, records, sync);
  try {
    if (!segments_->write(records) || stopping_.load())
      return;
  } catch (const storage_error&) {
    failure_ = std::current_exception();
    throw;
  }
  if (options_.how.stepped) {
    lock.unlock();
    return maintain(false, stopping_);
  }
  if (!keeper_.joinable())
    keeper_ = std::thread{[this] { run_keeper(); }};
  wake_ups_.push({});
}

void log_files::run_keeper() {
  ::pthread_setname_np(::pthread_self(), "log keeper");
  using clock = std::chrono::steady_clock;
  std::optional<clock::time_point> compact_at;
  std::future<void> compaction;
  for (std::vector<char> taken; wake_ups_.take(taken, compact_at);) {
    maintain(false, stopping_);
    // The database gets too few writes to compact by itself.
    if (has_deleted_rows_.exchange(false) && !compact_at)
      compact_at = clock::now() + options_.compaction_delay;
    if (compact_at && clock::now() >= *compact_at) {
      compact_at.reset();
      if (compaction.valid()
          && compaction.wait_for(clock::duration{0})
               != std::future_status::ready)
        compact_at = clock::now() + options_.compaction_delay;
      else // It may take longer than the current segment lasts.
        compaction =
          std::async(std::launch::async, [this] { compact(stopping_); });
    }
  }
}

void log_files::maintain(bool lacks_space, const std::atomic<bool>& cancelled) {
  try {
    if (segments_->maintain(lacks_space, cancelled))
      has_deleted_rows_.store(true);
  } catch (const storage_error&) {
    const std::lock_guard guard{write_mutex_};
    if (!failure_) // The first failure is the cause of the others.
      failure_ = std::current_exception();
  }
}

void log_files::reclaim(const std::atomic<bool>& cancelled) {
  if (has_segments())
    maintain(true, cancelled);
  compact(cancelled);
}

void log_files::compact(const std::atomic<bool>& cancelled) {
  const std::lock_guard guard{compaction_mutex_};
  compactor files{db_, options_.directory, cancelled};
  auto* const entries = db_.family(log_family::entry);
  const auto used = db_.disk();
  const auto bytes = used.wal + used.sst;
  const auto memtable = options_.memtable_bytes;
  if (bytes < memtable / 8 || !files.has_at_most(entries, bytes / 3 * 2)
      || !files.may_flush(memtable + memtable / 10))
    return;
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;
  if (db_->Flush(flush, db_.families()).ok()) // else the next write fails too
    files.apply_deletions(entries);
}

void log_files::checkpoint(const std::filesystem::path& directory) const {
  if (!has_segments())
    return db_.checkpoint(directory);
  const std::lock_guard guard{write_mutex_};
  segments_->checkpoint(directory);
}

void log_files::verify() const {
  db_.verify();
  if (const auto* segments = segments_.get())
    for (const auto& [shard, range] : segments->ranges())
      segments->read(shard, range.first, [](auto, auto) { return true; });
}

void log_files::scrub(const scrub_pace& pace) const {
  if (const auto* segments = segments_.get())
    segments->scrub(pace);
  db_.scrub(pace);
}

} // namespace troupe::storage
