#include "storage/database.hpp"

#include "storage/file_scrub.hpp"
#include "storage/keys.hpp"
#include "storage/manifest_seal.hpp"
#include "storage/state_store.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/file_checksum.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <limits>
#include <system_error>
#include <thread>
#include <utility>

namespace troupe::storage {

namespace fs = std::filesystem;

namespace {

/// Key in the default column family, which holds nothing else.
constexpr std::string_view mark_key = "format";
/// Raised when a version without the change cannot read what is written.
constexpr std::string_view format = "1";

constexpr const char* restore =
  "; restore the data directory from a backup, "
  "give up damaged messages with troupe data salvage, or move it away to start "
  "without data";

std::string_view view(const rocksdb::Slice& slice) {
  return {slice.data(), slice.size()};
}

std::string advice(const rocksdb::Status& why) {
  const auto text = why.ToString();
  const auto says = [&](const char* words) {
    return text.find(words) != std::string::npos;
  };
  // Paths and other causes have the word "lock" in them, too.
  if (why.IsIOError()
      && (says("lock hold by current process")
          || (says("While lock file") && says("temporarily unavailable"))))
    return "another process has it open: stop that one, or use another "
           "directory";
  if (why.IsNoSpace())
    return "the disk is full: free some space and start again";
  if (why.IsInvalidArgument() && says("olumn famil"))
    return "it holds data that this version does not know: use the version "
           "that wrote it, or a later one";
  if (why.IsNotSupported())
    return "it was written by a later version: use that one";
  if (why.IsCorruption() || says("No such file"))
    return std::string{"it is damaged"} + restore;
  return "check that the directory can be read and written by this user";
}

/// RocksDB's diary goes nowhere. On a full disk the one that it keeps in a file
/// stops the process: a failed write is followed by another one, which the
/// library as packaged asserts that there is none.
class no_diary final : public rocksdb::Logger {
public:
  using Logger::Logv;
  void Logv(const char*, va_list) override {}
};

/// RocksDB goes on by itself after a full disk, as soon as there is room again
/// (its SstFileManager looks every few seconds). But what failed may be half
/// there: no write may succeed after one that failed.
class no_recovery final : public rocksdb::EventListener {
public:
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status,
                            bool* recovers) override {
    *recovers = false;
  }
};

} // namespace

/// A compaction that cannot read its input has changed nothing, so the database
/// may go on.
class database::damage_listener final : public rocksdb::EventListener {
public:
  explicit damage_listener(database& of) : of_(of) {}
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                         rocksdb::Status* error) override {
    if (reason != rocksdb::BackgroundErrorReason::kCompaction
        || !is_damage(*error))
      return;
    of_.note_read_error(std::exchange(*error, {}));
    of_.has_failed_compaction_.store(true);
  }

private:
  database& of_;
};

bool is_damage(const rocksdb::Status& status) {
  // RocksDB passes the errors of the system and of `encrypted_env` on as text
  // only, and some of them as corruption.
  const auto says = [text = status.ToString()](std::string_view words) {
    return text.find(words) != std::string::npos;
  };
  for (const int error : {EACCES, EMFILE, ENOMEM, ENOSPC, EDQUOT})
    if (says(std::generic_category().message(error)))
      return false;
  if (says("needs the encryption key") || says("OpenSSL failed"))
    return false;
  return status.IsCorruption() || status.IsPathNotFound()
         || (status.IsInvalidArgument()
             && says("Corruption: ")) // when it opens
         || (says(std::generic_category().message(EIO))
             && (says("While pread") || says("While reading")));
}

rocksdb::DBOptions common_options(rocksdb::Env* env) {
  rocksdb::DBOptions options;
  if (env != nullptr)
    options.env = env;
  options.create_if_missing = true;
  options.create_missing_column_families = true;
  options.paranoid_checks = true;
  // Not track_and_verify_wals_in_manifest: in 7.8 it can miss, after a crash, a
  // write-ahead log that was deleted rightly, and then refuses to open.
  options.recycle_log_file_num = 0;
  // A background error ends the store at its next write: nothing is retried
  // behind its back.
  options.max_bgerror_resume_count = 0;
  options.listeners.push_back(std::make_shared<no_recovery>());
  // Of whole files, so that `verify` also sees what no row is in. Files of
  // versions that made none go without.
  options.file_checksum_gen_factory =
    rocksdb::GetFileChecksumGenCrc32cFactory();
  options.max_background_jobs = 2; // one flushes, one compacts
  // The default starts 15 threads for each column family, even an empty one.
  options.max_file_opening_threads = 1;
  // Spreads the writing of sorted files, so that an fsync of a log beside them
  // does not wait for all of it.
  options.bytes_per_sync = 1 << 20;
  options.info_log = std::make_shared<no_diary>();
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  return options;
}

rocksdb::BlockBasedTableOptions lookup_table_options() {
  rocksdb::BlockBasedTableOptions table;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.block_size = 8 << 10;
  table.format_version = 5;
  // The filter and the index of a file can have several megabytes. A block that
  // is larger than a shard of the cache would be read again by every lookup.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  return table;
}

database::database(fs::path directory, std::string_view kind,
                   const rocksdb::DBOptions& options,
                   std::vector<rocksdb::ColumnFamilyDescriptor> families)
  : directory_(std::move(directory)),
    kind_(kind),
    seal_(std::make_shared<manifest_seal>(directory_, options.env)) {
  std::error_code failed;
  fs::create_directories(directory_, failed);
  if (!fs::is_directory(directory_))
    throw storage_error{text("is not a directory and cannot be created ("
                             + failed.message() + "): choose another path")};
  try {
    refuse_others(options);
    open(options, std::move(families));
    mark_if_new();
    find_large_values();
    seal_->renew(*db_);
  } catch (...) {
    close();
    throw;
  }
}

database::~database() {
  finish_flush();
  // A flush that ends while the database is closed is not told.
  rocksdb::CancelAllBackgroundWork(db_.get(), true);
  seal_->renew(*db_);
  close();
}

/// Closing breaks off what is on its way to sorted files, and the next start
/// would read it in the write-ahead log and write it again. After an error
/// nothing is on its way, whatever RocksDB says.
void database::finish_flush() const {
  using properties = rocksdb::DB::Properties;
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds enough_to_begin{1};
  const auto ask = [&](const std::string& what) {
    std::uint64_t sum = 0;
    db_->GetAggregatedIntProperty(what, &sum);
    return sum;
  };
  for (auto ran = clock::now(); clock::now() - ran < enough_to_begin;) {
    if (ask(properties::kBackgroundErrors) != 0)
      return;
    if (ask(properties::kNumRunningFlushes) != 0)
      ran = clock::now();
    else if (ask(properties::kMemTableFlushPending) == 0)
      return;
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }
}

/// Before anything is changed: RocksDB takes a directory without the file that
/// names the others for a new database, and believes a list of files that lost
/// its end. It deletes what it does not know.
void database::refuse_others(const rocksdb::DBOptions& options) const {
  std::error_code ignored;
  bool has_rows = false;
  bool has_log = false;
  for (const auto& file : fs::directory_iterator{directory_, ignored}) {
    const auto type = file.path().extension();
    has_rows |= type == ".sst" || type == ".blob";
    has_log |= type == ".log";
  }
  if (!fs::exists(directory_ / "CURRENT", ignored)) {
    if (has_rows || has_log)
      throw damage_error{
        text(
          "it is damaged: its file CURRENT is missing, but other files exist")
          + restore,
        is_state()};
    return;
  }
  if (const auto status = seal_->check(); !status.ok())
    fail_to_open(status);
  // Our mark is in a sorted file from the first moment on. So the write-ahead
  // logs, which may be large, are read once, by `open`, and not here: another
  // directory is named for them that has none.
  auto looking = options;
  if (has_rows)
    looking.wal_dir = fs::absolute(directory_).parent_path().string();
  rocksdb::DB* opened = nullptr;
  const auto status =
    rocksdb::DB::OpenForReadOnly({looking, {}}, directory_.string(), &opened);
  const std::unique_ptr<rocksdb::DB> db{opened};
  if (!status.ok() || has_mark(*db))
    return; // `open` says why it cannot
  const std::unique_ptr<rocksdb::Iterator> rows{db->NewIterator({})};
  rows->SeekToFirst();
  if (has_rows || rows->Valid())
    throw damage_error{text("has data files but no Troupe marker: it is "
                            "damaged, or belongs to another program")
                         + restore,
                       is_state()};
}

void database::open(const rocksdb::DBOptions& options,
                    std::vector<rocksdb::ColumnFamilyDescriptor> families) {
  families.emplace_back(rocksdb::kDefaultColumnFamilyName,
                        rocksdb::ColumnFamilyOptions{});
  auto sealed = options;
  sealed.listeners.push_back(seal_);
  if (is_state()) // A log that is never compacted would fill the disk.
    sealed.listeners.push_back(std::make_shared<damage_listener>(*this));
  rocksdb::DB* opened = nullptr;
  const auto status = rocksdb::DB::Open(sealed, directory_.string(), families,
                                        &families_, &opened);
  db_.reset(opened);
  if (!status.ok())
    fail_to_open(status);
  default_family_ = families_.back();
  families_.pop_back();
}

/// @returns false: there is none.
bool database::has_mark(rocksdb::DB& db) const {
  std::string mark;
  const auto status = db.Get({}, mark_key, &mark);
  if (status.IsNotFound())
    return false;
  if (!status.ok())
    fail_to_open(status);
  if (mark != this->mark())
    throw storage_error{text("is marked \"" + mark + "\" instead of \""
                             + this->mark()
                             + "\": it is another kind of database, or a later "
                               "version wrote it and is needed to open it")};
  return true;
}

void database::mark_if_new() {
  if (has_mark(*db_))
    return;
  auto all = families_;
  all.push_back(default_family_);
  for (auto* family : all) {
    const std::unique_ptr<rocksdb::Iterator> rows{db_->NewIterator({}, family)};
    rows->SeekToFirst();
    if (rows->Valid())
      throw storage_error{
        text("is a database of another program: choose another directory")};
    if (!rows->status().ok())
      fail_to_open(rows->status());
  }
  rocksdb::WriteOptions synced;
  synced.sync = true;
  auto status = db_->Put(synced, mark_key, mark());
  // In a sorted file it does not hold the first write-ahead log back.
  if (status.ok())
    status = db_->Flush({}, default_family_);
  if (!status.ok())
    fail_to_open(status);
}

/// RocksDB looks for sorted files when it opens, and for those with large
/// values only when one is read.
void database::find_large_values() {
  // So that no compaction deletes one of them meanwhile.
  db_->DisableFileDeletions().PermitUncheckedError();
  std::vector<rocksdb::ColumnFamilyMetaData> families;
  db_->GetAllColumnFamilyMetaData(&families);
  std::string missing;
  for (const auto& family : families)
    for (const auto& file : family.blob_files) {
      const auto path = directory_.string() + file.blob_file_name;
      std::uint64_t size = 0;
      if (!db_->GetEnv()->GetFileSize(path, &size).ok()
          || size < file.blob_file_size)
        missing = path;
    }
#if ROCKSDB_MAJOR >= 9
  db_->EnableFileDeletions().PermitUncheckedError();
#else
  db_->EnableFileDeletions(/*force=*/false).PermitUncheckedError();
#endif
  if (!missing.empty())
    fail_to_open(
      rocksdb::Status::Corruption(missing + " is missing, or a part of it"));
}

void database::fail(const std::string& message,
                    const rocksdb::Status& why) const {
  if (is_damage(why))
    throw damage_error{message, is_state()};
  throw storage_error{message};
}

void database::fail_to_open(const rocksdb::Status& why) const {
  fail(text("cannot be opened", why) + "; " + advice(why), why);
}

void database::close() {
  if (!db_)
    return;
  for (auto* family : families_)
    db_->DestroyColumnFamilyHandle(family);
  if (default_family_ != nullptr)
    db_->DestroyColumnFamilyHandle(default_family_);
  db_.reset();
}

namespace {

/// RocksDB counts the rows that an iterator leaves, but no seek or lookup.
thread_local std::uint64_t lookups_by_thread = 0;

class iterator_cursor final : public row_cursor {
public:
  iterator_cursor(const database& of, rocksdb::ColumnFamilyHandle* family,
                  std::string_view end, std::size_t deleted_max,
                  bool fills_cache)
    : of_(of),
      end_(end),
      end_slice_(end_) {
    rocksdb::ReadOptions options;
    options.total_order_seek = true;
    options.fill_cache = fills_cache;
    options.max_skippable_internal_keys = deleted_max; // 0: no limit
    if (!end_.empty())
      options.iterate_upper_bound = &end_slice_;
    rows_.reset(of->NewIterator(options, family));
  }
  void seek(std::string_view key) override {
    const auto skipped = deletions_skipped();
    ++lookups_by_thread;
    rows_->Seek(key);
    check(skipped);
  }
  void next() override {
    const auto skipped = deletions_skipped();
    rows_->Next();
    check(skipped);
  }
  bool valid() const override { return paused_at_ || rows_->Valid(); }
  std::string_view key() const override {
    return paused_at_ ? std::string_view{*paused_at_} : view(rows_->key());
  }
  std::string_view value() const override { return view(rows_->value()); }
  bool has_paused() const override { return paused_at_.has_value(); }

private:
  static std::uint64_t deletions_skipped() {
    return rocksdb::get_perf_context()->internal_delete_skipped_count;
  }
  void check(std::uint64_t skipped_before) {
    paused_at_.reset();
    auto status = rows_->status();
    if (status.IsIncomplete())
      status = rows_->GetProperty("rocksdb.iterator.internal-key",
                                  &paused_at_.emplace());
    if (status.IsCorruption()) // `scan_readable` goes on from there.
      rows_->GetProperty("rocksdb.iterator.internal-key", &paused_at_.emplace())
        .PermitUncheckedError();
    if (!status.ok())
      of_.fail_to_read(status);
    const bool is_slow =
      paused_at_ || deletions_skipped() - skipped_before >= many_deletions;
    if (is_slow && of_.on_many_deletions && !std::exchange(was_slow_, true))
      of_.on_many_deletions();
  }

  const database& of_;
  std::string end_;
  rocksdb::Slice end_slice_;
  std::unique_ptr<rocksdb::Iterator> rows_;
  std::optional<std::string> paused_at_;
  bool was_slow_ = false;
};

} // namespace

std::uint64_t rows_examined_by_thread() noexcept {
  rocksdb::SetPerfLevel(rocksdb::kEnableCount); // RocksDB 9 counts nothing else
  const auto& counts = *rocksdb::get_perf_context();
  return lookups_by_thread + counts.internal_key_skipped_count
         + counts.internal_delete_skipped_count;
}

std::unique_ptr<row_cursor> database::open(std::size_t family,
                                           std::string_view prefix) const {
  return open_until(family, end_of_prefix(prefix));
}

std::unique_ptr<row_cursor> database::open_until(std::size_t family,
                                                 std::string_view end,
                                                 std::size_t deleted_max,
                                                 bool fills_cache) const {
  return std::make_unique<iterator_cursor>(*this, families_[family], end,
                                           deleted_max, fills_cache);
}

void database::get_many(std::size_t family, std::span<const std::string> keys,
                        const batch_reader& each) const {
  const std::vector<rocksdb::Slice> slices(keys.begin(), keys.end());
  std::vector<rocksdb::PinnableSlice> values(keys.size());
  std::vector<rocksdb::Status> results(keys.size());
  lookups_by_thread += keys.size();
  db_->MultiGet({}, families_[family], keys.size(), slices.data(),
                values.data(), results.data());
  for (std::size_t i = 0; i < keys.size(); ++i)
    if (results[i].ok())
      each(i, keys[i], view(values[i]));
    else if (!results[i].IsNotFound())
      fail_to_read(results[i]);
}

void database::scan_groups(std::size_t family,
                           std::span<const std::string> prefixes,
                           const batch_reader& each) const {
  rocksdb::ReadOptions options;
  options.prefix_same_as_start = true; // It also ends at a deleted row.
  const std::unique_ptr<rocksdb::Iterator> rows{
    db_->NewIterator(options, families_[family])};
  lookups_by_thread += prefixes.size();
  for (std::size_t i = 0; i < prefixes.size(); ++i) {
    for (rows->Seek(prefixes[i]);
         rows->Valid() && rows->key().starts_with(prefixes[i]); rows->Next())
      each(i, view(rows->key()), view(rows->value()));
    if (!rows->status().ok())
      fail_to_read(rows->status());
  }
}

void database::scan(std::size_t family, std::string_view prefix,
                    std::string_view from, const row_reader& each) const {
  const auto rows = open(family, prefix);
  for (rows->seek(from); rows->valid(); rows->next())
    if (!each(rows->key(), rows->value()))
      break;
}

std::optional<std::string> database::get(std::size_t family,
                                         std::string_view key) const {
  std::string value;
  ++lookups_by_thread;
  const auto status = db_->Get({}, families_[family], key, &value);
  if (status.IsNotFound())
    return std::nullopt;
  if (!status.ok())
    fail_to_read(status);
  return value;
}

std::string database::note_read_error(const rocksdb::Status& why) const {
  auto error = text("cannot be read", why) + "; " + advice(why);
  if (is_damage(why)) {
    const std::lock_guard guard{damage_mutex_};
    damage_ = error;
  }
  return error;
}

void database::fail_to_read(const rocksdb::Status& why) const {
  fail(note_read_error(why), why);
}

void database::stop_failing_compactions() {
  if (has_failed_compaction_.exchange(false))
    for (auto* family : families_)
      db_->SetOptions(family, {{"disable_auto_compactions", "true"}})
        .PermitUncheckedError();
}

std::string database::damage() const {
  const std::lock_guard guard{damage_mutex_};
  return damage_;
}

void database::checkpoint(const fs::path& directory) const {
  rocksdb::Checkpoint* made = nullptr;
  auto status = rocksdb::Checkpoint::Create(db_.get(), &made);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint{made};
  // With the write-ahead log as it is: to flush instead would begin a new one
  // on this thread, which only the writer may (see state_writer.hpp).
  if (status.ok())
    status = checkpoint->CreateCheckpoint(
      directory.string(), std::numeric_limits<std::uint64_t>::max());
  if (!status.ok())
    throw storage_error{
      text("cannot be copied to " + directory.string(), status)};
  manifest_seal{directory, db_->GetEnv()}.renew();
}

rocksdb::Status
database::take(const std::vector<std::vector<std::string>>& files) {
  std::vector<rocksdb::IngestExternalFileArg> all;
  for (std::size_t i = 0; i < files.size(); ++i) {
    if (files[i].empty())
      continue;
    auto& one = all.emplace_back();
    one.column_family = families_[i];
    one.external_files = files[i];
    one.options.move_files = true;
    one.options.write_global_seqno = false;
  }
  auto status = db_->IngestExternalFiles(all);
  if (status.ok())
    seal_->renew(*db_);
  return status;
}

void database::verify() const {
  auto status = db_->VerifyChecksum();
  if (status.ok())
    status = db_->VerifyFileChecksums({});
  if (!status.ok())
    fail(text("is damaged", status) + "; restore it from a backup", status);
}

void database::scrub(const scrub_pace& pace) const {
  if (const auto problem = scrub_files(*db_, pace); !problem.empty())
    throw damage_error{text("it is damaged: " + problem) + restore, is_state()};
}

disk_usage database::disk() const {
  disk_usage sum;
  std::error_code ignored; // files come and go meanwhile
  for (const auto& file : fs::directory_iterator{directory_, ignored}) {
    const auto type = file.path().extension();
    const auto size = file.file_size(ignored);
    if (ignored)
      continue;
    if (type == ".sst")
      sum.sst += size;
    else if (type == ".blob")
      sum.blob += size;
    else if (type == ".log")
      sum.wal += size;
    else if (type == ".segment" || type == ".heads")
      sum.segments += size;
  }
  return sum;
}

memory_usage database::memory() const {
  memory_usage sum;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kSizeAllMemTables,
                                &sum.memtables);
  // One cache for all families.
  db_->GetIntProperty(families_.front(),
                      rocksdb::DB::Properties::kBlockCacheUsage, &sum.cache);
  return sum;
}

std::string database::mark() const {
  return "troupe " + kind_ + " " + std::string{format};
}

std::string database::text(std::string_view problem) const {
  return "the " + kind_ + " database in " + directory_.string() + ": "
         + std::string{problem};
}

std::string database::text(std::string_view problem,
                           const rocksdb::Status& why) const {
  return text(std::string{problem} + " (" + why.ToString() + ")");
}

} // namespace troupe::storage
