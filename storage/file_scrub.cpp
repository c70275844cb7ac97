#include "storage/file_scrub.hpp"

#include "storage/database.hpp"
#include "storage/wal_tail.hpp"

#include <rocksdb/db.h>
#include <rocksdb/file_checksum.h>

#include <charconv>
#include <fcntl.h>
#include <unistd.h>

namespace troupe::storage {

namespace {

/// A whole number of the blocks of a write-ahead log.
constexpr std::size_t scrub_step_bytes = 32 * wal_block_size;

/// Otherwise a read would check the memory, and not the disk.
void drop_cached_pages(const std::string& path, std::uint64_t offset) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0)
    return;
  // The header of an encrypted file shifts its content into a further page.
  ::posix_fadvise(fd, static_cast<off_t>(offset), 2 * scrub_step_bytes,
                  POSIX_FADV_DONTNEED);
  ::close(fd);
}

/// Passes a file to `take` in steps.
/// @returns `Aborted` if `pace` has ended the pass.
rocksdb::Status read_slowly(rocksdb::Env& env, const std::string& path,
                            const scrub_pace& pace,
                            const std::function<void(std::string_view)>& take) {
  std::unique_ptr<rocksdb::RandomAccessFile> file;
  auto status = env.NewRandomAccessFile(path, &file, {});
  std::string buffer(scrub_step_bytes, '\0');
  for (std::uint64_t offset = 0; status.ok(); offset += scrub_step_bytes) {
    drop_cached_pages(path, offset);
    rocksdb::Slice part;
    status = file->Read(offset, buffer.size(), &part, buffer.data());
    if (!status.ok())
      break;
    take({part.data(), part.size()});
    if (!pace(part.size()))
      return rocksdb::Status::Aborted();
    if (part.size() < buffer.size())
      break;
  }
  return status;
}

rocksdb::Status scrub_log_file(rocksdb::Env& env, const std::string& path,
                               const scrub_pace& pace) {
  bool is_damaged = false;
  const auto status = read_slowly(env, path, pace, [&](std::string_view part) {
    for (std::size_t at = 0; at < part.size(); at += wal_block_size)
      is_damaged |= has_damaged_record(part.substr(at, wal_block_size));
  });
  return is_damaged ? rocksdb::Status::Corruption("a record is not intact")
                    : status;
}

rocksdb::Status scrub_table_file(rocksdb::Env& env, const std::string& path,
                                 const std::string& checksum,
                                 const scrub_pace& pace) {
  const auto sum =
    rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
  auto status = read_slowly(env, path, pace, [&](std::string_view part) {
    sum->Update(part.data(), part.size());
  });
  sum->Finalize();
  if (status.ok() && sum->GetChecksum() != checksum)
    return rocksdb::Status::Corruption("its checksum is wrong");
  return status;
}

} // namespace

std::string scrub_files(rocksdb::DB& db, const scrub_pace& pace) {
  auto& env = *db.GetEnv();
  const std::unique_ptr<rocksdb::FileChecksumList> checksums{
    rocksdb::NewFileChecksumList()};
  std::vector<std::string> names;
  if (!db.GetLiveFilesChecksumInfo(checksums.get()).ok()
      || !env.GetChildren(db.GetName(), &names).ok())
    return {};
  for (const auto& name : names) {
    const auto path = db.GetName() + '/' + name;
    std::uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    std::string checksum;
    std::string method;
    rocksdb::Status status;
    if (name.ends_with(".log") || name.starts_with("MANIFEST-"))
      status = scrub_log_file(env, path, pace);
    else if ((name.ends_with(".sst") || name.ends_with(".blob"))
             && checksums->SearchOneFileChecksum(number, &checksum, &method)
                  .ok()
             && !checksum.empty())
      status = scrub_table_file(env, path, checksum, pace);
    if (status.IsAborted())
      break;
    // A compaction may have deleted the file.
    if (is_damage(status) && !status.IsPathNotFound())
      return path + ": " + status.ToString();
  }
  return {};
}

} // namespace troupe::storage
