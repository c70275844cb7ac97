#include "tests/storage/support/faulty_env.hpp"

#include "base/whole_file.hpp"
#include "storage/encryption/key_ring.hpp"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::test {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

namespace {

constexpr auto unlimited = std::numeric_limits<std::uint64_t>::max();

struct sizes {
  std::uint64_t written = 0;
  std::uint64_t synced = 0;
  std::shared_ptr<const std::string> former; ///< of a file that is overwritten
};

constexpr std::uint64_t sector_bytes = 512;

/// Any of the sectors that were overwritten without a sync may be old.
void tear(const std::string& name, const sizes& size, std::mt19937& random) {
  const auto& former = *size.former;
  const auto lost_of_four = random() % 5;
  std::fstream file{name, std::ios::in | std::ios::out | std::ios::binary};
  const auto restore = [&](std::uint64_t from, std::uint64_t to) {
    to = std::min<std::uint64_t>(to, former.size());
    if (from < to)
      file.seekp(static_cast<std::streamoff>(from))
        .write(&former[from], static_cast<std::streamsize>(to - from));
  };
  for (auto at = size.synced; at < size.written;) {
    const auto end = (at / sector_bytes + 1) * sector_bytes;
    if (random() % 4 < lost_of_four)
      restore(at, end);
    at = end;
  }
  restore(size.written, former.size());
}

std::shared_ptr<const storage::key_ring> keys_of_environment() {
  const char* file = std::getenv("TROUPE_TEST_KEY_FILE");
  if (file == nullptr)
    return nullptr;
  const auto keys = storage::key_ring::parse(
    base::read_whole_file(file, storage::key_ring::file_size_max), file);
  if (!keys)
    throw std::runtime_error{keys.error().message};
  return std::make_shared<const storage::key_ring>(*keys);
}

} // namespace

struct faulty_env::disk {
  std::mutex mutex;
  std::map<std::string, sizes> files;
  std::uint64_t budget = unlimited;
  fault what = fault::no_space;
  std::optional<std::map<std::string, sizes>> at_cut; ///< the power is off
  std::uint64_t wal_syncs = 0;
  bool skips_options = false;
  std::function<void(std::string_view)> on_sync;

  // The following: with the mutex locked.
  IOStatus error() const {
    return what == fault::no_space
             ? IOStatus::NoSpace("No space left on device")
             : IOStatus::IOError("Input/output error");
  } // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the library's own text
  bool power() const { return !at_cut; }
};

/// A file that is written.
class faulty_env::file : public rocksdb::FSWritableFileOwnerWrapper {
public:
  file(std::string name, std::unique_ptr<rocksdb::FSWritableFile> real,
       std::shared_ptr<disk> shared)
    : FSWritableFileOwnerWrapper(std::move(real)),
      name_(std::move(name)),
      disk_(std::move(shared)) {}

  IOStatus Append(const Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    const std::lock_guard guard{disk_->mutex};
    auto fits = std::min<std::uint64_t>(disk_->budget, data.size());
    if (fits < std::min(data.size(), sector_bytes)
        && disk_->files[name_].former)
      fits = disk_->budget = 0; // No part of a sector is overwritten.
    if (disk_->budget != unlimited)
      disk_->budget -= fits;
    if (fits > 0) {
      auto status = target()->Append(Slice{data.data(), fits}, options, debug);
      if (!status.ok())
        return status;
      disk_->files[name_].written += fits;
    }
    return fits == data.size() ? IOStatus::OK() : disk_->error();
  }
  IOStatus Append(const Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }

  IOStatus Sync(const IOOptions&, IODebugContext*) override { return synced(); }
  IOStatus Fsync(const IOOptions&, IODebugContext*) override {
    return synced();
  }
  IOStatus RangeSync(std::uint64_t, std::uint64_t, const IOOptions&,
                     IODebugContext*) override {
    return IOStatus::OK(); // promises nothing
  }

private:
  IOStatus synced() {
    std::function<void(std::string_view)> call;
    std::uint64_t written = 0;
    {
      const std::lock_guard guard{disk_->mutex};
      call = disk_->on_sync;
      written = disk_->files[name_].written;
    }
    if (call)
      call(name_);
    const std::lock_guard guard{disk_->mutex};
    if (disk_->what == fault::sync_error)
      return disk_->error();
    disk_->files[name_].synced = written;
    if (name_.ends_with(".log") || name_.ends_with(".segment"))
      ++disk_->wal_syncs;
    return IOStatus::OK();
  }

  std::string name_;
  std::shared_ptr<disk> disk_;
};

/// Names of files are durable at once.
class directory : public rocksdb::FSDirectory {
public:
  IOStatus Fsync(const IOOptions&, IODebugContext*) override {
    return IOStatus::OK();
  }
  IOStatus Close(const IOOptions&, IODebugContext*) override {
    return IOStatus::OK();
  }
};

class faulty_env::files : public rocksdb::FileSystemWrapper {
public:
  explicit files(std::shared_ptr<disk> shared)
    : FileSystemWrapper(rocksdb::FileSystem::Default()),
      disk_(std::move(shared)) {}

  const char* Name() const override { return "faulty_env"; }

  IOStatus NewWritableFile(const std::string& name, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* result,
                           IODebugContext* debug) override {
    const std::lock_guard guard{disk_->mutex};
    if (disk_->budget == 0)
      return disk_->error();
    if (disk_->skips_options && name.find("/OPTIONS-") != name.npos)
      return IOStatus::NotSupported();
    std::unique_ptr<rocksdb::FSWritableFile> real;
    auto sparse = options; // In a tmpfs, reserved space costs memory and time.
    sparse.allow_fallocate = false;
    auto status = target()->NewWritableFile(name, sparse, &real, debug);
    if (status.ok()) {
      disk_->files[name] = {};
      *result = std::make_unique<file>(name, std::move(real), disk_);
    }
    return status;
  }

  IOStatus NewDirectory(const std::string&, const IOOptions&,
                        std::unique_ptr<rocksdb::FSDirectory>* result,
                        IODebugContext*) override {
    *result = std::make_unique<directory>();
    return IOStatus::OK();
  }

  IOStatus RenameFile(const std::string& from, const std::string& to,
                      const IOOptions& options,
                      IODebugContext* debug) override {
    const std::lock_guard guard{disk_->mutex};
    if (!disk_->power())
      return IOStatus::OK();
    auto status = target()->RenameFile(from, to, options, debug);
    if (status.ok()) {
      disk_->files[to] = disk_->files[from];
      disk_->files.erase(from);
    }
    return status;
  }

  /// A second name: what was synced is, under both.
  IOStatus LinkFile(const std::string& from, const std::string& to,
                    const IOOptions& options, IODebugContext* debug) override {
    const std::lock_guard guard{disk_->mutex};
    auto status = target()->LinkFile(from, to, options, debug);
    if (status.ok())
      disk_->files[to] = disk_->files[from];
    return status;
  }

  IOStatus DeleteFile(const std::string& name, const IOOptions& options,
                      IODebugContext* debug) override {
    const std::lock_guard guard{disk_->mutex};
    if (!disk_->power())
      return IOStatus::OK();
    disk_->files.erase(name);
    return target()->DeleteFile(name, options, debug);
  }

  IOStatus ReopenWritableFile(const std::string& name,
                              const FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* result,
                              IODebugContext* debug) override {
    const std::lock_guard guard{disk_->mutex};
    if (disk_->skips_options && name.find("/OPTIONS-") != name.npos)
      return IOStatus::NotSupported();
    std::unique_ptr<rocksdb::FSWritableFile> real;
    auto status = target()->ReopenWritableFile(name, options, &real, debug);
    if (status.ok())
      *result = std::make_unique<file>(name, std::move(real), disk_);
    return status;
  }
  IOStatus ReuseWritableFile(const std::string& name, const std::string& former,
                             const FileOptions& options,
                             std::unique_ptr<rocksdb::FSWritableFile>* result,
                             IODebugContext* debug) override {
    const std::lock_guard guard{disk_->mutex};
    std::unique_ptr<rocksdb::FSWritableFile> real;
    auto status =
      target()->ReuseWritableFile(name, former, options, &real, debug);
    if (!status.ok())
      return status;
    auto content = base::read_whole_file(name, std::size_t{1} << 30);
    content.resize(disk_->files[former].synced);
    disk_->files.erase(former);
    disk_->files[name] = {0, 0,
                          std::make_shared<std::string>(std::move(content))};
    *result = std::make_unique<file>(name, std::move(real), disk_);
    return status;
  }
  // Files that are not tracked would be written past the faults.
  IOStatus NewRandomRWFile(const std::string& name, const FileOptions&,
                           std::unique_ptr<rocksdb::FSRandomRWFile>*,
                           IODebugContext*) override {
    return IOStatus::NotSupported("write at random to " + name);
  }

private:
  std::shared_ptr<disk> disk_;
};

faulty_env::faulty_env()
  : disk_(std::make_shared<disk>()),
    env_(rocksdb::NewCompositeEnv(std::make_shared<files>(disk_))),
    encrypted_(keys_of_environment(), env_.get()) {}

faulty_env::~faulty_env() = default;

rocksdb::Env* faulty_env::get() const noexcept { return encrypted_.get(); }

void faulty_env::fail_after(std::uint64_t bytes, fault what) {
  const std::lock_guard guard{disk_->mutex};
  disk_->budget = what == fault::sync_error ? unlimited : bytes;
  disk_->what = what;
}

void faulty_env::heal() {
  const std::lock_guard guard{disk_->mutex};
  disk_->budget = unlimited;
  disk_->what = fault::no_space;
}

void faulty_env::skip_options_files() {
  const std::lock_guard guard{disk_->mutex};
  disk_->skips_options = true;
}

void faulty_env::on_sync(std::function<void(std::string_view)> call) {
  const std::lock_guard guard{disk_->mutex};
  disk_->on_sync = std::move(call);
}

std::uint64_t faulty_env::wal_syncs() const {
  const std::lock_guard guard{disk_->mutex};
  return disk_->wal_syncs;
}

void faulty_env::keep_unsynced() {
  const std::lock_guard guard{disk_->mutex};
  for (auto& [name, size] : disk_->files)
    size.synced = size.written;
}

void faulty_env::adopt_files(const std::filesystem::path& directory) {
  const std::lock_guard guard{disk_->mutex};
  disk_->files.clear();
  for (const auto* name : {"log.db", "state.db"})
    if (exists(directory / name))
      for (const auto& x :
           std::filesystem::directory_iterator{directory / name})
        disk_->files[x.path()] = {x.file_size(), x.file_size(), nullptr};
}

void faulty_env::cut_power() {
  const std::lock_guard guard{disk_->mutex};
  if (disk_->power())
    disk_->at_cut = disk_->files;
}

void faulty_env::restore_power(std::mt19937& random) {
  const std::lock_guard guard{disk_->mutex};
  for (const auto& [name, size] : disk_->files)
    if (!disk_->at_cut->contains(name))
      std::filesystem::remove(name);
  disk_->files = *std::exchange(disk_->at_cut, std::nullopt);
  const auto crash = std::to_string(random());
  for (auto& [name, size] : disk_->files) {
    const std::filesystem::path path{name};
    auto kind = crash + path.parent_path().filename().string();
    kind += path.extension().string();
    std::seed_seq seed(kind.begin(), kind.end());
    std::mt19937 its{seed};
    if (size.former)
      tear(name, size, its);
    // Often nothing at all: a file whose new size was not written down. It ends
    // with a whole record then, as if there had never been more.
    if (its() % 2 == 0)
      size.synced = std::uniform_int_distribution<std::uint64_t>{
        size.synced, size.written}(its);
    if (const auto former = std::exchange(size.former, nullptr))
      size.synced = std::max<std::uint64_t>(size.synced, former->size());
    size.written = size.synced;
    if (std::filesystem::exists(name))
      std::filesystem::resize_file(name, size.written);
  }
}

} // namespace troupe::test

#ifdef __SANITIZE_THREAD__
/// RocksDB is not instrumented: the sanitizer does not see how its readers and
/// its writer agree. Our own hand-overs have no frame of it.
extern "C" const char* __tsan_default_suppressions() { // NOLINT: its name
  return "race:librocksdb";
}
#endif
