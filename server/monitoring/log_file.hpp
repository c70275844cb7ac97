#pragma once
// The file that the log is appended to.

#include <spdlog/sinks/base_sink.h>

#include <mutex>
#include <string>
#include <system_error>

namespace troupe::server {

/// Appends lines to a file, one write each. Thread-safe.
class log_file final : public spdlog::sinks::base_sink<std::mutex> {
public:
  /// Makes the file, and its directories, if they are not there.
  /// @throws std::runtime_error  naming what cannot be opened.
  explicit log_file(std::string path);
  ~log_file() override;

  /// Goes on in a new file of the same name after the old one was renamed. If
  /// that cannot be opened, lines go on to the old one.
  std::error_code reopen();

private:
  void sink_it_(const spdlog::details::log_msg& line) override;
  void flush_() override {}

  std::string path_;
  int fd_ = -1; ///< guarded by the mutex of the base
};

} // namespace troupe::server
