#include "storage/state_writer.hpp"

#include "base/planted_faults.hpp"
#include "storage/keys.hpp"
#include "storage/log_progress.hpp"
#include "storage/row_files.hpp"

#include <rocksdb/db.h>

#include <algorithm>
#include <filesystem>
#include <pthread.h>
#include <system_error>
#include <utility>

namespace troupe::storage {

namespace {

/// Bytes of a row in a batch besides its own, and of a batch's header, at most.
constexpr std::size_t overhead = 16;

/// A memtable takes sorted rows at about half the cost. Rows of one key keep
/// their order, and none passes the deletion of a range.
std::vector<const row*> in_key_order(const std::vector<row>& rows) {
  std::vector<const row*> sorted;
  sorted.reserve(rows.size());
  for (const auto& one : rows)
    sorted.push_back(&one);
  for (auto first = sorted.begin(); first != sorted.end();) {
    const auto last = std::find_if(
      first, sorted.end(), [](const row* one) { return one->erases_range; });
    std::stable_sort(first, last, [](const row* a, const row* b) {
      return a->family != b->family ? a->family < b->family : a->key < b->key;
    });
    first = last == sorted.end() ? last : last + 1;
  }
  return sorted;
}

} // namespace

void state_writer::push(state_task task) {
  if (!task.only_syncs && !task.call && !task.derive)
    pushed_.fetch_add(1, std::memory_order_relaxed);
  for (const auto& row : task.rows)
    task.bytes += row.key.size() + (row.value ? row.value->size() : 0);
  if (queued_bytes_.fetch_add(task.bytes, std::memory_order_relaxed) == 0)
    progress_at_.store(options_.how.now(), std::memory_order_relaxed);
  queue_.push(std::move(task));
}

void state_writer::drop_deletions_soon() {
  push({.rows = {}, .call = [] {}, .drops_deletions = true});
}

bool state_writer::flush_deletions() {
  // Each flush adds a file, which compactions must merge.
  constexpr std::chrono::seconds interval{10};
  // A file that was only moved to the last level keeps its deleted rows.
  // RocksDB looks for such files when a snapshot is released.
  db_->ReleaseSnapshot(db_->GetSnapshot());
  if (clock::now() < earliest_drop_)
    return true;
  std::vector<rocksdb::ColumnFamilyHandle*> families;
  for (std::size_t i = 0; i < unflushed_deletions_.size(); ++i)
    if (unflushed_deletions_[i] >= many_deletions) {
      unflushed_deletions_[i] = 0;
      families.push_back(db_.family(i));
    }
  if (families.empty())
    return true;
  earliest_drop_ = clock::now() + interval;
  return flush_families(families);
}

state_backlog state_writer::backlog() const noexcept {
  return {queued_bytes_.load(std::memory_order_relaxed),
          progress_at_.load(std::memory_order_relaxed)};
}

void state_writer::start(state_store::listener told) {
  told_ = std::move(told);
  running_ = true;
  if (!options_.how.stepped)
    thread_ = std::thread{[this] {
      ::pthread_setname_np(::pthread_self(), "state writer");
      run();
    }};
}

bool state_writer::step() {
  if (!running_ || is_held_by_log())
    return false;
  queue_.take_now(tasks_);
  if (tasks_.empty() && !sync_is_due())
    return false;
  carry_out();
  return true;
}

void state_writer::stop() {
  queue_.close();
  if (thread_.joinable())
    thread_.join();
  else if (running_) // stepped: what is left is done here
    run();
  running_ = false;
}

void state_writer::run() {
  while (queue_.take(tasks_, sync_due_))
    if (!carry_out())
      return;
  sync();
}

bool state_writer::is_held_by_log() const {
  return options_.log != nullptr && options_.log->holds_state();
}

/// A log that has failed has reported that itself.
bool state_writer::await_log() {
  if (!is_held_by_log() || (!options_.how.stepped && options_.log->await_log()))
    return true;
  running_ = false;
  queue_.close();
  return false;
}

bool state_writer::carry_out() {
  if (!tasks_.empty() && !await_log())
    return false;
  bool awaited = false;
  for (auto& task : tasks_) {
    if ((task.erases && !erase(task.shard)) || (task.flushes && !begin_flush())
        || (task.drops_deletions && !flush_deletions()))
      return false;
    if (task.derive)
      task.rows = task.derive();
    if (task.only_syncs)
      awaited = true;
    else if (task.call)
      task.call();
    else if (!(task.derive && task.rows.empty()) && !write(task))
      return false;
    task.rows = {};
    queued_bytes_.fetch_sub(task.bytes, std::memory_order_relaxed);
    progress_at_.store(options_.how.now(), std::memory_order_relaxed);
  }
  return !(awaited || sync_is_due()) || sync();
}

bool state_writer::sync_is_due() const {
  return sync_due_
         && (options_.how.now() >= *sync_due_
             || unsynced_bytes_ >= options_.sync_bytes);
}

/// With nothing in memory, so that RocksDB begins no write-ahead log by itself.
bool state_writer::replace(const state_task& task) {
  if (!sync())
    return false;
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;
  auto status = db_->Flush(flush, db_.families());
  if (status.ok())
    status = db_.take(row_files::paths(task.rows, db_.families().size()));
  std::error_code ignored;
  for (const auto& files : task.rows)
    std::filesystem::remove_all(files.key, ignored);
  if (!status.ok()) {
    fail(db_.text("cannot ingest the rows of a snapshot", status));
    return false;
  }
  writes_.add(1);
  told_(task.shard, task.applied_index);
  return true;
}

bool state_writer::erase(std::uint16_t shard) {
  if (!sync())
    return false;
  const auto prefix = key_of(shard);
  rocksdb::WriteBatch batch;
  for (auto* family : db_.families())
    batch.DeleteRange(family, prefix, end_of_prefix(prefix));
  rocksdb::WriteOptions how;
  how.sync = true;
  auto status = db_->Write(how, &batch);
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;
  if (status.ok())
    status = db_->Flush(flush, db_.families());
  if (!status.ok())
    fail(db_.text("cannot delete the rows of a replica", status));
  return status.ok();
}

bool state_writer::write(const state_task& task) {
  if (row_files::are_in(task.rows))
    return replace(task);
  rocksdb::WriteBatch batch{task.bytes + (task.rows.size() + 1) * overhead};
  for (const auto* next : in_key_order(task.rows)) {
    const auto& row = *next;
    if (base::has_planted_faults
        && row.family == options_.how.broken.loses_family)
      continue;
    auto* family = db_.family(row.family);
    if (row.erases_range || !row.value) {
      deletions_.add(1);
      ++unflushed_deletions_[row.family];
    }
    if (row.erases_range)
      batch.DeleteRange(family, row.key, *row.value);
    else if (row.value)
      batch.Put(family, row.key, *row.value);
    else
      batch.Delete(family, row.key);
  }
  const auto status = db_->Write({}, &batch);
  if (!status.ok()) {
    fail(db_.text("cannot be written", status));
    return false;
  }
  if (!task.derive) {
    writes_.add(1);
    rows_.add(task.rows.size());
    bytes_.add(task.bytes);
    unsynced_[task.shard] = task.applied_index;
  }
  unsynced_bytes_ += batch.GetDataSize();
  if (!sync_due_)
    sync_due_ = options_.how.now() + options_.sync_interval;
  if (base::has_planted_faults && options_.how.broken.tells_before_it_syncs
      && !task.derive)
    told_(task.shard, task.applied_index);
  // Here and not after the queue is empty, which under load may be never.
  if (sync_is_due() && !sync())
    return false;
  return flush_if_full(batch.GetDataSize());
}

bool state_writer::flush_if_full(std::size_t written) {
  unchecked_ += written;
  logged_bytes_ += written;
  if (unchecked_ < options_.memtable_bytes / 64) // asking takes a lock
    return true;
  unchecked_ = 0;
  std::uint64_t size = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeActiveMemTable,
                                &size);
  // A family that is never flushed would keep all write-ahead logs.
  return std::max<std::uint64_t>(size, logged_bytes_) < options_.memtable_bytes
         || begin_flush();
}

bool state_writer::begin_flush() {
  logged_bytes_ = 0;
  std::ranges::fill(unflushed_deletions_, 0);
  return flush_families(db_.families());
}

bool state_writer::flush_families(
  const std::vector<rocksdb::ColumnFamilyHandle*>& families) {
  if (!sync())
    return false;
  db_.stop_failing_compactions();
  rocksdb::FlushOptions how;
  how.wait = false;
  how.allow_write_stall = true; // the next write stalls instead
  const auto status = db_->Flush(how, families);
  // Writes are stopped already, since files are slow: the next write waits for
  // them, and then it is tried again.
  if (status.ok() || status.IsTryAgain())
    return true;
  fail(db_.text("cannot be flushed", status));
  return false;
}

bool state_writer::sync() {
  sync_due_.reset();
  const auto bytes = std::exchange(unsynced_bytes_, 0);
  if (bytes == 0)
    return true;
  const auto begin = clock::now();
  const auto status = db_->SyncWAL();
  if (!status.ok()) {
    fail(db_.text("cannot be synced", status));
    return false;
  }
  const auto ns = static_cast<std::uint64_t>(
    std::chrono::nanoseconds{clock::now() - begin}.count());
  syncs_.add(1);
  sync_ns_.add(ns);
  longest_sync_.raise_to(ns);
  for (const auto& [shard, applied_index] : unsynced_)
    told_(shard, applied_index);
  unsynced_.clear();
  pages_.synced(bytes);
  return true;
}

void state_writer::fail(const std::string& what) {
  running_ = false;
  queue_.close();
  options_.on_fatal(what);
}

state_counters state_writer::counters() const noexcept {
  const auto writes = writes_.value();
  return {.writes = writes,
          .rows = rows_.value(),
          .bytes = bytes_.value(),
          .syncs = syncs_.value(),
          .sync_ns = sync_ns_.value(),
          .longest_sync = longest_sync_.value(),
          .queued = pushed_.load(std::memory_order_relaxed) - writes};
}

} // namespace troupe::storage
