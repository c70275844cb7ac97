#include "storage/segments/segment_files.hpp"

#include "storage/database.hpp"
#include "storage/keys.hpp"

#include <rocksdb/db.h>

#include <algorithm>
#include <charconv>

namespace troupe::storage {

namespace {

/// The number of a file while it is being filled with zeros.
constexpr std::uint32_t unfinished_segment = 0;

} // namespace

std::optional<segment_list> segment_list::read(const database& db) {
  constexpr std::size_t list_bytes = 24;
  const auto x = db.get(log_family::hard, slot_key(0, log_slot::segments));
  if (!x || x->size() != list_bytes)
    return std::nullopt;
  return segment_list{get<std::uint64_t>(*x), get<std::uint64_t>(*x, 8),
                      get<std::uint32_t>(*x, 16), get<std::uint32_t>(*x, 20)};
}

segment_files::segment_files(rocksdb::Env* env, std::filesystem::path directory)
  : env_(env == nullptr ? rocksdb::Env::Default() : env),
    directory_(std::move(directory)) {}

std::string segment_files::path(std::uint32_t segment) const {
  const auto digits = std::to_string(segment);
  return directory_
         / (std::string(10 - digits.size(), '0') + digits + ".segment");
}

std::string segment_files::heads_path(std::uint32_t segment) const {
  return std::filesystem::path{path(segment)}.replace_extension(".heads");
}

void segment_files::fail(const std::string& problem) const {
  throw storage_error{"the log database in " + directory_.string() + ": "
                      + problem};
}

void segment_files::must_write(const rocksdb::Status& status) const {
  if (!status.ok())
    fail("cannot be written (" + status.ToString() + ")");
}

void segment_files::must_read(std::uint32_t segment,
                              const rocksdb::Status& status) const {
  if (status.ok())
    return;
  const auto problem = "cannot be read (" + status.ToString() + ")";
  if (is_damage(status) || env_->FileExists(path(segment)).IsNotFound())
    fail_as_damaged(segment, problem);
  fail(path(segment) + ' ' + problem
       + "; check the disk, the file's owner and the limit of open files");
}

void segment_files::fail_as_damaged(std::uint32_t segment,
                                    const std::string& problem) const {
  throw damage_error{
    "the log database in " + directory_.string()
    + ": it is damaged: " + path(segment) + ' ' + problem
    + "; a node with peers repairs itself when it starts. Otherwise restore "
      "a backup"};
}

std::unique_ptr<rocksdb::WritableFile>
segment_files::create(std::uint32_t segment, std::uint64_t bytes) const {
  // The log's syncs would wait behind larger ones. Larger writes make large
  // pages in the cache, which each later sync has to walk through.
  constexpr std::uint64_t sync_bytes = 256 << 10;
  const std::string zeros(std::min<std::uint64_t>(bytes, 16 << 10), '\0');
  const auto unfinished = path(unfinished_segment);
  std::unique_ptr<rocksdb::WritableFile> file;
  try {
    must_write(env_->NewWritableFile(unfinished, &file, {}));
    for (std::uint64_t done = 0; done < bytes;) {
      must_write(file->Append(zeros));
      done += zeros.size();
      if (done % sync_bytes == 0 || done >= bytes)
        must_write(file->Sync());
    }
    must_write(file->Close());
  } catch (const storage_error&) {
    remove(unfinished_segment);
    throw;
  }
  must_write(env_->ReuseWritableFile(path(segment), unfinished, &file, {}));
  std::unique_ptr<rocksdb::Directory> names;
  must_write(env_->NewDirectory(directory_, &names));
  must_write(names->Fsync());
  return file;
}

std::string segment_files::load(std::uint32_t segment) const {
  std::uint64_t size = 0;
  std::unique_ptr<rocksdb::RandomAccessFile> file;
  must_read(segment, env_->GetFileSize(path(segment), &size));
  if (size < segment_format::zeros_min) // A file gets its name after its zeros.
    fail_as_damaged(segment, "has only " + std::to_string(size) + " bytes");
  must_read(segment, env_->NewRandomAccessFile(path(segment), &file, {}));
  sync(segment);
  std::string bytes(size, '\0');
  rocksdb::Slice found;
  must_read(segment, file->Read(0, size, &found, bytes.data()));
  bytes.resize(found.size());
  return bytes;
}

void segment_files::sync(std::uint32_t segment) const {
  std::unique_ptr<rocksdb::WritableFile> file;
  must_write(env_->ReopenWritableFile(path(segment), &file, {}));
  must_write(file->Sync());
  // After a failed sync, the cache has pages that the disk will never get.
  file->InvalidateCache(0, 0).PermitUncheckedError();
}

std::unique_ptr<rocksdb::WritableFile>
segment_files::create_heads(std::uint32_t segment) const {
  std::unique_ptr<rocksdb::WritableFile> file;
  must_write(env_->NewWritableFile(heads_path(segment), &file, {}));
  return file;
}

std::string segment_files::load_heads(std::uint32_t segment) const {
  std::string bytes;
  const auto status =
    rocksdb::ReadFileToString(env_, heads_path(segment), &bytes);
  if (status.ok())
    return bytes;
  if (!is_damage(status) && !env_->FileExists(heads_path(segment)).IsNotFound())
    fail(heads_path(segment) + " cannot be read (" + status.ToString()
         + "); check the file's owner and the limit of open files");
  return {};
}

void segment_files::sync_heads(std::uint32_t segment) const {
  std::unique_ptr<rocksdb::WritableFile> file;
  must_write(env_->ReopenWritableFile(heads_path(segment), &file, {}));
  must_write(file->Sync());
}

void segment_files::remove(std::uint32_t segment) const {
  // A start retries.
  env_->DeleteFile(heads_path(segment)).PermitUncheckedError();
  env_->DeleteFile(path(segment)).PermitUncheckedError();
}

std::vector<std::uint32_t> segment_files::list() const {
  std::vector<std::string> names;
  if (const auto status = env_->GetChildren(directory_, &names); !status.ok())
    fail("cannot be read (" + status.ToString() + ")");
  std::vector<std::uint32_t> numbers;
  for (const auto& name : names) {
    std::uint32_t number = 0;
    const auto parsed =
      std::from_chars(name.data(), name.data() + name.size(), number);
    const std::string_view type{parsed.ptr};
    if (type == ".segment" || type == ".heads")
      numbers.push_back(number);
  }
  std::sort(numbers.begin(), numbers.end());
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  return numbers;
}

placed_record segment_files::cursor::read(segment_index::place at) {
  if (std::exchange(segment_, at.segment) != at.segment)
    files_.must_read(segment_, files_.env_->NewRandomAccessFile(
                                 files_.path(segment_), &file_, {}));
  buffer_.resize(std::max<std::size_t>(buffer_.size(), at.bytes));
  rocksdb::Slice found;
  files_.must_read(segment_,
                   file_->Read(at.offset, at.bytes, &found, buffer_.data()));
  const auto record = segment_format{salt_, segment_}.read_record(
    {found.data(), found.size()}, at.offset);
  if (!record)
    files_.fail_as_damaged(segment_, "has a wrong checksum at byte "
                                       + std::to_string(at.offset));
  return *record;
}

} // namespace troupe::storage
