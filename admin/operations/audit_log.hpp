#pragma once
// Who changed what, to be read back.

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <deque>
#include <filesystem>
#include <mutex>
#include <string>

namespace troupe::admin {

/// A line of JSON for each change, in a file that another one follows when it
/// is full; the one before it is kept. Thread-safe; adding waits for the disk.
class audit_log {
public:
  static constexpr std::size_t file_max = std::size_t{16} << 20; ///< bytes
  static constexpr std::size_t listed_max = 10'000; ///< changes in memory

  /// Reads what is there.
  explicit audit_log(std::filesystem::path file);

  /// @returns why it is not on the disk, or nothing.
  std::string add(boost::json::object&& change);
  /// The newest first.
  boost::json::array latest(std::size_t most) const;

private:
  const std::filesystem::path file_;
  mutable std::mutex mutex_;
  std::deque<std::string> all_; ///< guarded by mutex_; the oldest first
  std::uintmax_t size_ = 0;     ///< likewise; of the file
};

/// What was changed, without passwords, secrets and tokens, and cut to a length
/// that can be read.
boost::json::value without_secrets(const boost::json::value& x);

} // namespace troupe::admin
