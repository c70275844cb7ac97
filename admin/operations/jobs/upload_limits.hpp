#pragma once
// The limits that all uploads of firmware files to one node share.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>

namespace troupe::admin {

/// Thread-safe.
class upload_limits {
public:
  using time_point = std::chrono::steady_clock::time_point;
  // An upload occupies a thread, and some threads stay free for the head
  // office.
  static constexpr std::size_t of_one_tenant_max = 2;
  static constexpr std::size_t of_all_tenants_max = 8;

  /// Counts an upload until `end` is called.
  /// @param tenant  of the caller; empty: the head office, which has no limit.
  /// @returns false if the upload may not begin now.
  bool begin(const std::string& tenant) {
    if (tenant.empty())
      return true;
    const std::lock_guard lock(mutex_);
    if (uploading_.size() >= of_all_tenants_max
        || uploading_.count(tenant) >= of_one_tenant_max)
      return false;
    uploading_.insert(tenant);
    return true;
  }
  void end(const std::string& tenant) {
    const std::lock_guard lock(mutex_);
    if (const auto found = uploading_.find(tenant); found != uploading_.end())
      uploading_.erase(found);
  }

  /// Returns the time at which a part of this size may be written. Parts are
  /// scheduled in the order of the calls.
  time_point schedule(std::uint64_t bytes, std::uint64_t bytes_per_s,
                      time_point now) {
    const std::lock_guard lock(mutex_);
    const auto start = std::max(free_at_, now);
    free_at_ = start
               + std::chrono::microseconds{
                 static_cast<std::int64_t>(bytes * 1'000'000 / bytes_per_s)};
    return start;
  }

private:
  std::mutex mutex_;
  std::multiset<std::string> uploading_; ///< one tenant for each upload
  time_point free_at_{};
};

} // namespace troupe::admin
