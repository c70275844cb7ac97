#include "storage/manifest_seal.hpp"

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <charconv>
#include <memory>
#include <sstream>
#include <utility>
#include <vector>

namespace troupe::storage {

namespace {

constexpr const char* seal_name = "MANIFEST.seal";
constexpr std::string_view manifest_prefix = "MANIFEST-";

/// The higher, the later; 0: it is no manifest's name.
std::uint64_t number_of(std::string_view manifest) {
  std::uint64_t number = 0;
  if (manifest.starts_with(manifest_prefix)) {
    manifest.remove_prefix(manifest_prefix.size());
    std::from_chars(manifest.data(), manifest.data() + manifest.size(), number);
  }
  return number;
}

rocksdb::Status damage(const std::string& text) {
  return rocksdb::Status::Corruption(text);
}

} // namespace

manifest_seal::manifest_seal(std::filesystem::path directory, rocksdb::Env* env)
  : directory_(std::move(directory)),
    env_(env == nullptr ? rocksdb::Env::Default() : env) {}

std::string manifest_seal::path(const std::string& name) const {
  return (directory_ / name).string();
}

std::string manifest_seal::current() const {
  std::string name;
  if (!rocksdb::ReadFileToString(env_, path("CURRENT"), &name).ok()
      || !name.ends_with('\n'))
    return {};
  name.pop_back();
  return name;
}

rocksdb::Status manifest_seal::check() const {
  std::string text;
  const auto status = rocksdb::ReadFileToString(env_, path(seal_name), &text);
  if (!status.ok())
    return status.IsPathNotFound() ? rocksdb::Status::OK() : status;
  std::istringstream in{text};
  manifest least;
  std::uint64_t size = 0;
  std::uint32_t sum = 0;
  in >> least.name >> size >> std::hex >> sum;
  if (!in || in.get() != '\n' || number_of(least.name) == 0)
    return damage(path(seal_name) + " differs from what was written");
  const auto now = current();
  if (number_of(now) == 0 || number_of(now) > number_of(least.name))
    return rocksdb::Status::OK(); // RocksDB says what is wrong, or began anew
  if (now != least.name)
    return damage(path("CURRENT") + " names " + now + ", but " + least.name
                  + " came after it");
  if (!read(least, size))
    return damage(path(now) + " is truncated: it had " + std::to_string(size)
                  + " bytes or more");
  if (least.sum.checksum() != sum)
    return damage(path(now) + " differs from what was written");
  return rocksdb::Status::OK();
}

bool manifest_seal::read(manifest& x, std::uint64_t size) const {
  std::unique_ptr<rocksdb::RandomAccessFile> file;
  if (!env_->NewRandomAccessFile(path(x.name), &file, {}).ok())
    return false;
  std::vector<char> buffer(std::size_t{64} << 10);
  while (x.size < size) {
    rocksdb::Slice part;
    const auto wanted = std::min<std::uint64_t>(buffer.size(), size - x.size);
    if (!file->Read(x.size, wanted, &part, buffer.data()).ok() || part.empty())
      return false;
    x.sum.process_bytes(part.data(), part.size());
    x.size += part.size();
  }
  return true;
}

void manifest_seal::renew(rocksdb::DB& db) {
  const std::lock_guard guard{mutex_};
  std::vector<std::string> files;
  std::uint64_t size = 0; // of what is synced
  if (!db.GetLiveFiles(files, &size, false).ok())
    return;
  for (const auto& file : files) // with a slash in front
    if (const auto name = file.substr(1); number_of(name) != 0) {
      if (name == sealed_.name && size == sealed_.size)
        return;
      if (name != sealed_.name)
        sealed_ = {.name = name};
    }
  if (read(sealed_, size))
    write();
}

void manifest_seal::renew() {
  const std::lock_guard guard{mutex_};
  sealed_ = {.name = current()};
  std::uint64_t size = 0;
  if (env_->GetFileSize(path(sealed_.name), &size).ok() && read(sealed_, size))
    write();
}

void manifest_seal::write() const {
  std::ostringstream out;
  out << sealed_.name << ' ' << sealed_.size << ' ' << std::hex
      << sealed_.sum.checksum() << '\n';
  const auto fresh = path(seal_name) + ".new";
  if (rocksdb::WriteStringToFile(env_, out.str(), fresh, true).ok())
    env_->RenameFile(fresh, path(seal_name)).PermitUncheckedError();
}

void manifest_seal::OnFlushCompleted(rocksdb::DB* db,
                                     const rocksdb::FlushJobInfo&) {
  renew(*db);
}

} // namespace troupe::storage
