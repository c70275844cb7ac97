#include "storage/wal_pages.hpp"

#include "storage/database.hpp"

#include <rocksdb/db.h>

#include <fcntl.h>
#include <memory>
#include <unistd.h>
#include <utility>

namespace troupe::storage {

namespace {

/// Bytes that are worth the calls.
constexpr std::uint64_t at_once = std::uint64_t{1} << 20;
/// The end stays: the next write would have to read its page back. No page is
/// larger.
constexpr std::uint64_t kept_end = std::uint64_t{64} << 10;

} // namespace

wal_pages::wal_pages(const database& of, std::filesystem::path directory)
  : db_(of),
    directory_(std::move(directory)) {}

/// It is advice: nothing is lost where a step fails.
void wal_pages::synced(std::uint64_t bytes) {
  cached_ += bytes;
  if (cached_ < at_once)
    return;
  cached_ = 0;
  std::unique_ptr<rocksdb::LogFile> log;
  if (!db_->GetCurrentWalFile(&log).ok() || log->SizeFileBytes() <= kept_end)
    return;
  const auto path = directory_.string() + log->PathName(); // begins with '/'
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0)
    return;
  ::posix_fadvise(fd, 0, static_cast<off_t>(log->SizeFileBytes() - kept_end),
                  POSIX_FADV_DONTNEED);
  ::close(fd);
}

} // namespace troupe::storage
