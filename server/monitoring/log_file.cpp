#include "server/monitoring/log_file.hpp"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <stdexcept>
#include <unistd.h>
#include <utility>

namespace troupe::server {

namespace {

/// @returns a descriptor, or -1 with errno set.
int open_to_append(const std::string& path) {
  return ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);
}

} // namespace

log_file::log_file(std::string path) : path_(std::move(path)) {
  const auto directory = std::filesystem::path{path_}.parent_path();
  std::error_code unmade; // then the file cannot be opened either
  if (!directory.empty())
    std::filesystem::create_directories(directory, unmade);
  fd_ = open_to_append(path_);
  if (fd_ < 0)
    throw std::runtime_error(
      "the log cannot be opened: " + path_ + ": "
      + std::error_code(errno, std::system_category()).message()
      + "; choose another file with log.file");
}

log_file::~log_file() { ::close(fd_); }

std::error_code log_file::reopen() {
  const int fresh = open_to_append(path_);
  if (fresh < 0)
    return {errno, std::system_category()};
  const std::lock_guard guard(mutex_);
  ::close(std::exchange(fd_, fresh));
  return {};
}

void log_file::sink_it_(const spdlog::details::log_msg& line) {
  spdlog::memory_buf_t text;
  formatter_->format(line, text);
  for (std::size_t done = 0; done < text.size();) {
    const auto size = ::write(fd_, text.data() + done, text.size() - done);
    if (size < 0 && errno != EINTR) // spdlog says so on standard error
      throw spdlog::spdlog_ex("the log cannot be written: " + path_, errno);
    if (size > 0)
      done += static_cast<std::size_t>(size);
  }
}

} // namespace troupe::server
