#include "storage/log_writer.hpp"

#include "base/planted_faults.hpp"
#include "storage/disk_probe.hpp"

#include <rocksdb/db.h>

#include <algorithm>
#include <pthread.h>
#include <utility>

namespace troupe::storage {

namespace {

/// Each one leaves a mark in the database that covers what it deletes, so they
/// are gathered for a while.
constexpr auto trim_interval = std::chrono::seconds{1};

} // namespace

log_writer::log_writer(const log_store_options& options, database& db,
                       log_files& files)
  : options_(options),
    db_(db),
    files_(files),
    ranges_(files.found()) {}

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

bool log_writer::step(std::size_t requests_max) {
  if (!running_)
    return false;
  queue_.take_now(tasks_, requests_max);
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
  progress_.end();
  files_.stop();
}

void log_writer::run() {
  while (queue_.take(tasks_, trims_due_))
    if (!write_group())
      return;
  add_trims();
  if ((records_.empty() || (write(false) && flush_if_light())) && !is_sealed_)
    write(false);
}

/// @returns false: it failed, there must be no further one.
bool log_writer::write_group() {
  std::uint64_t bytes = 0;
  for (const auto& task : tasks_)
    bytes += task.bytes.size();
  group_.clear();
  unsynced_requests_ += tasks_.size();
  for (auto& task : tasks_)
    if (!add(task))
      return false;
  untrimmed_ += bytes;
  unmoved_ += bytes;
  const bool is_due = trims_are_due();
  if (is_due) {
    add_trims();
    look_at_memtables();
  }
  if (base::has_planted_faults && options_.how.broken.tells_before_it_writes)
    std::swap(records_, late_); // the group before this one
  else if (records_.empty() && (is_sealed_ || !is_due))
    return true;
  // Trims alone may wait for the next synced write.
  if (!write(options_.sync && !group_.empty()) || !flush_if_light())
    return false;
  if (group_.empty())
    return true;
  groups_.add(1);
  entries_.add(group_.size());
  bytes_.add(bytes);
  largest_group_.raise_to(group_.size());
  progress_.advance(std::exchange(unsynced_requests_, 0));
  told_(group_);
  if (options_.sync && !files_.has_segments())
    pages_.synced(bytes);
  return true;
}

bool log_writer::add(log_task& task) {
  switch (task.what) {
  case log_task::kind::append:
    return add_append(task);
  case log_task::kind::truncate:
    return add_truncate(task);
  case log_task::kind::hard:
    records_.push_back(
      log_record::set(task.shard, log_slot::hard, std::move(task.bytes)));
    group_.push_back({task.shard, 0});
    return true;
  case log_task::kind::lost:
    records_.push_back(
      task.bytes.empty()
        ? log_record::unset(task.shard, log_slot::lost)
        : log_record::set(task.shard, log_slot::lost, std::move(task.bytes)));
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
    add_erase(task.shard);
    return true;
  case log_task::kind::restart:
    add_restart(task);
  }
  return true;
}

bool log_writer::add_append(log_task& task) {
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
  records_.push_back(
    log_record::entry(task.shard, task.index, std::move(task.bytes)));
  group_.push_back({task.shard, task.index});
  return true;
}

bool log_writer::add_truncate(const log_task& task) {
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
  records_.push_back(log_record::removal(task.shard, {task.index, range.last}));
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

void log_writer::add_restart(const log_task& task) {
  trims_.erase(task.shard);
  auto& range = ranges_[task.shard];
  if (range.first <= range.last)
    records_.push_back(
      log_record::removal(task.shard, {range.first, range.last}));
  records_.push_back(
    log_record::set(task.shard, log_slot::beginning, task.bytes));
  forget_heavy(task.shard, range.last);
  range = {task.index + 1, task.index};
}

void log_writer::add_erase(std::uint16_t shard) {
  trims_.erase(shard);
  if (const auto found = ranges_.extract(shard)) {
    const auto range = found.mapped();
    if (range.first <= range.last)
      records_.push_back(log_record::removal(shard, {range.first, range.last}));
    forget_heavy(shard, range.last);
  }
  records_.push_back(log_record::unset(shard, log_slot::hard));
  records_.push_back(log_record::unset(shard, log_slot::beginning));
  records_.push_back(log_record::unset(shard, log_slot::lost));
  records_.push_back(log_record::set(shard, log_slot::erasing, {}));
  group_.push_back({shard, appended::erased});
}

/// Often enough that entries are trimmed while they are in memory.
bool log_writer::trims_are_due() const {
  return trims_due_
         && (untrimmed_ >= options_.memtable_bytes / 8
             || options_.how.now() >= *trims_due_);
}

void log_writer::add_trims() {
  for (const auto& [shard, asked] : trims_) {
    const auto up_to = asked.up_to;
    auto& range = ranges_[shard];
    if (up_to < range.first)
      continue;
    // From the first entry and not from 0: marks that overlap make reading and
    // flushing slow, in the square of their number.
    records_.push_back(log_record::removal(shard, {range.first, up_to}));
    if (!asked.beginning.empty())
      records_.push_back(
        log_record::set(shard, log_slot::beginning, asked.beginning));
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
  if (files_.has_segments() || unmoved_ < enough
      || ask(properties::kNumRunningFlushes) != 0)
    return;
  const auto bytes = ask(properties::kCurSizeAllMemTables);
  const auto entries = ask(properties::kNumEntriesActiveMemTable)
                       + ask(properties::kNumEntriesImmMemTables);
  std::uint64_t kept = 0;
  for (const auto& [shard, range] : ranges_)
    kept += range.last + 1 - range.first;
  if (bytes < enough || 8 * kept > entries)
    return;
  lighter_ = true;
}

bool log_writer::flush_if_light() {
  if (!lighter_ || !heavy_.empty() || files_.has_segments())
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

bool log_writer::write(bool sync) {
  const auto begin = clock::now();
  // An unsynced write of trims would make a slow disk look fast.
  const bool timed = sync == options_.sync || files_.has_segments();
  if (timed)
    timer_.begin(begin);
  std::string failure;
  try {
    files_.write(records_, sync);
    is_sealed_ = records_.empty() || !files_.has_segments();
  } catch (const damage_error& e) { // in the files that the log moves on
    if (options_.on_damage)
      options_.on_damage(e);
    failure = e.what();
  } catch (const storage_error& e) {
    failure = e.what();
  }
  records_.clear();
  if (!is_sealed_ && !trims_due_)
    trims_due_ = options_.how.now() + trim_interval;
  const auto end = clock::now();
  if (timed)
    timer_.end(end);
  const auto ns =
    static_cast<std::uint64_t>(std::chrono::nanoseconds{end - begin}.count());
  if (!failure.empty()) {
    fail(failure);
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
  progress_.end();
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
