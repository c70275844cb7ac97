#include "storage/log_writer.hpp"

#include "base/planted_faults.hpp"
#include "storage/disk_probe.hpp"
#include "storage/keys.hpp"

#include <rocksdb/db.h>

#include <algorithm>
#include <iterator>
#include <malloc.h>
#include <pthread.h>
#include <utility>

namespace troupe::storage {

namespace {

/// Each one leaves a mark in the database that covers what it deletes, so they
/// are gathered for a while.
constexpr auto trim_interval = std::chrono::seconds{1};

/// Bytes of an entry in a batch besides its own, roughly.
constexpr std::size_t overhead = 32;

} // namespace

std::string beginning_key(std::uint16_t shard) {
  return key_of(shard, std::uint8_t{1});
}

std::string erasing_key(std::uint16_t shard) {
  return key_of(shard, std::uint8_t{2});
}

log_writer::log_writer(const log_store_options& options, database& db,
                       shard_ranges ranges)
  : options_(options),
    db_(db),
    ranges_(std::move(ranges)) {}

void log_writer::move_when_trimmed() {
  for (const auto& [shard, range] : ranges_)
    heavy_[shard] = range.last;
}

void log_writer::start(log_store::listener told) {
  told_ = std::move(told);
  running_ = true;
  if (!options_.how.stepped)
    thread_ = std::thread{[this] {
      ::pthread_setname_np(::pthread_self(), "log writer");
      run();
    }};
}

bool log_writer::step() {
  if (!running_)
    return false;
  queue_.take_now(tasks_);
  if (tasks_.empty() && !trims_are_due())
    return false;
  write_group();
  return true;
}

void log_writer::stop() {
  queue_.close();
  if (thread_.joinable())
    thread_.join();
  else if (running_) // stepped: what is left is done here
    run();
  running_ = false;
}

void log_writer::run() {
  while (queue_.take(tasks_, trims_due_)) {
    gather_tasks();
    if (!write_group())
      return;
  }
  rocksdb::WriteBatch batch;
  add_trims(batch);
  if (batch.Count() > 0 && write(batch, false))
    flush_if_light();
}

void log_writer::gather_tasks() {
  // The write of a larger group takes longer than its sync.
  constexpr std::size_t small_group = std::size_t{64} << 10;
  std::size_t bytes = 0;
  for (const auto& task : tasks_)
    bytes += task.bytes.size();
  if (bytes == 0 || bytes >= small_group
      || clock::now() >= gather_until_.load(std::memory_order_relaxed))
    return;
  std::this_thread::sleep_for(gather_delay_.load(std::memory_order_relaxed));
  std::vector<log_task> more;
  queue_.take_now(more);
  std::move(more.begin(), more.end(), std::back_inserter(tasks_));
}

/// @returns false: it failed, there must be no further one.
bool log_writer::write_group() {
  std::uint64_t bytes = 0;
  for (const auto& task : tasks_)
    bytes += task.bytes.size();
  rocksdb::WriteBatch batch{bytes + tasks_.size() * overhead};
  group_.clear();
  for (const auto& task : tasks_)
    if (!add(task, batch))
      return false;
  untrimmed_ += bytes;
  unmoved_ += bytes;
  if (trims_are_due()) {
    add_trims(batch);
    look_at_memtables();
  }
  if (base::has_planted_faults && options_.how.broken.tells_before_it_writes)
    std::swap(batch, late_); // the group before this one
  else if (batch.Count() == 0)
    return true;
  // Trims alone may wait for the next synced write.
  if (!write(batch, options_.sync && !group_.empty()) || !flush_if_light())
    return false;
  if (group_.empty())
    return true;
  groups_.add(1);
  entries_.add(group_.size());
  bytes_.add(bytes);
  largest_group_.raise_to(group_.size());
  told_(group_);
  if (options_.sync)
    pages_.synced(bytes);
  return true;
}

bool log_writer::add(const log_task& task, rocksdb::WriteBatch& batch) {
  switch (task.what) {
  case log_task::kind::append:
    return add_append(task, batch);
  case log_task::kind::truncate:
    return add_truncate(task, batch);
  case log_task::kind::hard:
    batch.Put(db_.family(log_family::hard), key_of(task.shard), task.bytes);
    group_.push_back({task.shard, 0});
    return true;
  case log_task::kind::trim:
    note_trim(task);
    return true;
  case log_task::kind::probe:
    timer_.begin(clock::now());
    write_probe_block(options_.directory, options_.sync);
    timer_.end(clock::now());
    return true;
  case log_task::kind::erase:
    add_erase(task.shard, batch);
    return true;
  case log_task::kind::restart:
    add_restart(task, batch);
  }
  return true;
}

bool log_writer::add_append(const log_task& task, rocksdb::WriteBatch& batch) {
  const auto [found, first_one] =
    ranges_.try_emplace(task.shard, index_range{task.index, task.index - 1});
  auto& range = found->second;
  if (range.first > range.last) // empty
    range = {task.index, task.index - 1};
  if (task.index != range.last + 1 || task.index == 0) {
    fail(db_.text("shard " + std::to_string(task.shard) + " appends entry "
                  + std::to_string(task.index) + " after entry "
                  + std::to_string(range.last)));
    return false;
  }
  range.last = task.index;
  if (task.bytes.size() >= options_.memtable_bytes / 4)
    heavy_[task.shard] = task.index;
  batch.Put(db_.family(log_family::entry), key_of(task.shard, task.index),
            task.bytes);
  group_.push_back({task.shard, task.index});
  return true;
}

bool log_writer::add_truncate(const log_task& task,
                              rocksdb::WriteBatch& batch) {
  const auto found = ranges_.find(task.shard);
  if (found == ranges_.end() || task.index > found->second.last)
    return true;
  auto& range = found->second;
  const auto trimmed = trims_.find(task.shard);
  const auto first = trimmed == trims_.end()
                       ? range.first
                       : std::max(range.first, trimmed->second.up_to + 1);
  if (task.index < first) {
    fail(db_.text("shard " + std::to_string(task.shard) + " replaces entry "
                  + std::to_string(task.index) + ", but its log begins with "
                  + std::to_string(first)));
    return false;
  }
  batch.DeleteRange(db_.family(log_family::entry),
                    key_of(task.shard, task.index),
                    key_of(task.shard, range.last + 1));
  range.last = task.index - 1;
  return true;
}

void log_writer::note_trim(const log_task& task) {
  const auto found = ranges_.find(task.shard);
  if (found == ranges_.end())
    return;
  // Not beyond what is there now, or it would meet entries still to come.
  auto& asked = trims_[task.shard];
  const auto up_to = std::min(task.index, found->second.last);
  if (up_to > asked.up_to)
    asked = {up_to, task.bytes};
  if (!trims_due_)
    trims_due_ = options_.how.now() + trim_interval;
}

void log_writer::add_restart(const log_task& task, rocksdb::WriteBatch& batch) {
  trims_.erase(task.shard);
  auto& range = ranges_[task.shard];
  if (range.first <= range.last)
    batch.DeleteRange(db_.family(log_family::entry),
                      key_of(task.shard, range.first),
                      key_of(task.shard, range.last + 1));
  batch.Put(db_.family(log_family::hard), beginning_key(task.shard),
            task.bytes);
  forget_heavy(task.shard, range.last);
  range = {task.index + 1, task.index};
}

void log_writer::add_erase(std::uint16_t shard, rocksdb::WriteBatch& batch) {
  trims_.erase(shard);
  if (const auto found = ranges_.extract(shard)) {
    const auto range = found.mapped();
    if (range.first <= range.last)
      batch.DeleteRange(db_.family(log_family::entry),
                        key_of(shard, range.first),
                        key_of(shard, range.last + 1));
    forget_heavy(shard, range.last);
  }
  auto* const hard = db_.family(log_family::hard);
  batch.Delete(hard, key_of(shard));
  batch.Delete(hard, beginning_key(shard));
  batch.Put(hard, erasing_key(shard), "");
  group_.push_back({shard, appended::erased});
}

/// Often enough that entries are trimmed while they are in memory.
bool log_writer::trims_are_due() const {
  return trims_due_
         && (untrimmed_ >= options_.memtable_bytes / 8
             || options_.how.now() >= *trims_due_);
}

void log_writer::add_trims(rocksdb::WriteBatch& batch) {
  for (const auto& [shard, asked] : trims_) {
    const auto up_to = asked.up_to;
    auto& range = ranges_[shard];
    if (up_to < range.first)
      continue;
    // From the first entry and not from 0: marks that overlap make reading and
    // flushing slow, in the square of their number.
    batch.DeleteRange(db_.family(log_family::entry), key_of(shard, range.first),
                      key_of(shard, up_to + 1));
    if (!asked.beginning.empty())
      batch.Put(db_.family(log_family::hard), beginning_key(shard),
                asked.beginning);
    range.first = up_to + 1;
    forget_heavy(shard, up_to);
  }
  trims_.clear();
  trims_due_.reset();
  untrimmed_ = 0;
}

void log_writer::forget_heavy(std::uint16_t shard, std::uint64_t up_to) {
  const auto at = heavy_.find(shard);
  if (at == heavy_.end() || at->second > up_to)
    return;
  heavy_.erase(at);
  lighter_ = true;
}

/// Memtables wait for later ones to trim them. Once the first is nearly full
/// and seven of eight entries are trimmed, more waiting spares few writes and
/// costs much memory.
void log_writer::look_at_memtables() {
  using properties = rocksdb::DB::Properties;
  const auto ask = [&](const std::string& what) {
    std::uint64_t answer = 0;
    db_->GetIntProperty(db_.family(log_family::entry), what, &answer);
    return answer;
  };
  const auto enough = options_.memtable_bytes / 8 * 7;
  if (unmoved_ < enough || ask(properties::kNumRunningFlushes) != 0)
    return;
  const auto bytes = ask(properties::kCurSizeAllMemTables);
  const auto entries = ask(properties::kNumEntriesActiveMemTable)
                       + ask(properties::kNumEntriesImmMemTables);
  fullest_ = std::max(fullest_, bytes);
  std::uint64_t kept = 0;
  for (const auto& [shard, range] : ranges_)
    kept += range.last + 1 - range.first;
  if (bytes < enough || 8 * kept > entries)
    return;
  lighter_ = true;
  // What larger memtables have left stays in this thread's arena otherwise.
  if (fullest_ - bytes >= options_.memtable_bytes / 4 * 3) {
    fullest_ = bytes;
    ::malloc_trim(0);
  }
}

bool log_writer::flush_if_light() {
  if (!lighter_ || !heavy_.empty())
    return true;
  lighter_ = false;
  unmoved_ = 0;
  rocksdb::FlushOptions flush;
  flush.wait = false;
  flush.allow_write_stall = true; // the next write stalls instead
  const auto status = db_->Flush(flush, db_.families());
  if (status.ok() || status.IsTryAgain()) // writes are stopped: it moves anyway
    return true;
  fail(db_.text("cannot be flushed", status));
  return false;
}

bool log_writer::write(rocksdb::WriteBatch& batch, bool sync) {
  rocksdb::WriteOptions options;
  options.sync = sync;
  const auto begin = clock::now();
  // An unsynced write of trims would make a slow disk look fast.
  const bool timed = sync == options_.sync;
  if (timed)
    timer_.begin(begin);
  const auto status = db_->Write(options, &batch);
  const auto end = clock::now();
  if (timed)
    timer_.end(end);
  const auto ns =
    static_cast<std::uint64_t>(std::chrono::nanoseconds{end - begin}.count());
  if (!status.ok()) {
    fail(db_.text("cannot be written", status));
    return false;
  }
  if (sync) {
    write_ns_.add(ns);
    longest_write_.raise_to(ns);
  }
  return true;
}

void log_writer::fail(const std::string& what) {
  running_ = false;
  queue_.close();
  options_.on_fatal(what);
}

log_counters log_writer::counters() const noexcept {
  return {.groups = groups_.value(),
          .entries = entries_.value(),
          .bytes = bytes_.value(),
          .write_ns = write_ns_.value(),
          .longest_write = longest_write_.value(),
          .largest_group = largest_group_.value()};
}

} // namespace troupe::storage
