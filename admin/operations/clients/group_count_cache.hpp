#pragma once
// Lets all home pages share one reading of the counts of device groups.

#include "base/result.hpp"
#include "devices/device.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace troupe::admin {

/// A reading is reused for nine times as long as it took, up to ten seconds.
/// The counts of a small fleet are therefore current. Thread-safe.
class group_count_cache {
public:
  using counts = std::map<std::string, devices::device_counts>;
  using reading = std::shared_ptr<const base::result<counts>>;

  /// Callers that arrive while `read` runs wait, and share even its error.
  template <class Read>
  reading get(const Read& read) {
    const auto arrived = clock::now();
    const std::lock_guard lock(mutex_);
    if (last_ && arrived < valid_until_)
      return last_;
    const auto began = clock::now();
    last_ = std::make_shared<const base::result<counts>>(read());
    valid_until_ = clock::now();
    if (*last_)
      valid_until_ += std::min<clock::duration>(9 * (valid_until_ - began),
                                                std::chrono::seconds{10});
    return last_;
  }

private:
  using clock = std::chrono::steady_clock;

  std::mutex mutex_;
  reading last_;
  clock::time_point valid_until_;
};

} // namespace troupe::admin
