#include "storage/disk_probe.hpp"

#include <array>
#include <fcntl.h>
#include <system_error>
#include <unistd.h>

namespace troupe::storage {

namespace {

/// Opens a file that has no name, so that a crash leaves nothing behind.
/// @returns -1 if that fails.
int open_probe_file(const std::filesystem::path& directory) {
  const int unnamed =
    ::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  if (unnamed >= 0)
    return unnamed;
  // Some file systems, such as NFS, do not support O_TMPFILE.
  const auto path = directory / "probe";
  const int named = ::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
  ::unlink(path.c_str());
  return named;
}

} // namespace

void write_probe_block(const std::filesystem::path& directory, bool sync) {
  const int file = open_probe_file(directory);
  if (file < 0)
    return;
  const std::array<char, 4'096> block{};
  if (::write(file, block.data(), block.size()) > 0 && sync)
    ::fdatasync(file);
  ::close(file);
}

bool can_allocate(const std::filesystem::path& directory, std::uint64_t bytes) {
  // A failing allocation would take all remaining space for a moment.
  std::error_code error;
  if (std::filesystem::space(directory, error).available < bytes)
    return false;
  const int file = open_probe_file(directory);
  if (file < 0)
    return false;
  const bool allocated =
    ::posix_fallocate(file, 0, static_cast<off_t>(bytes)) == 0;
  ::close(file);
  return allocated;
}

} // namespace troupe::storage
