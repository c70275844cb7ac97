#pragma once
// Bounds what replies may store beyond the quotas.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

namespace troupe::actors {

/// Has one overdraft for each exceeded quota. The first half of the reserve is
/// granted by count, because the measured use lags by seconds. After that,
/// replies pass while the use has grown by less than the other half. A backlog
/// of any size therefore drains if its replies are smaller, or are consumed.
/// Thread-safe.
class reply_reserve {
public:
  explicit reply_reserve(std::uint64_t bytes)
    : half_(static_cast<std::int64_t>(bytes / 2)) {}

  /// @param used  the bytes that count towards the quota, from any fixed origin
  /// @returns whether a reply of this size may be stored.
  bool take(std::string_view quota, std::size_t bytes, std::int64_t used) {
    const std::lock_guard lock(mutex_);
    auto& open = overdrafts_.try_emplace(std::string{quota}, overdraft{0, used})
                   .first->second;
    if (open.granted >= half_)
      return used - open.base < half_;
    open.granted += static_cast<std::int64_t>(bytes);
    open.base = std::max(open.base, used);
    return true;
  }

  /// Renews the reserve of each quota that is no longer exceeded.
  void renew(const std::function<bool(const std::string&)>& is_exceeded) {
    const std::lock_guard lock(mutex_);
    std::erase_if(overdrafts_,
                  [&](const auto& x) { return !is_exceeded(x.first); });
  }

private:
  struct overdraft {
    std::int64_t granted;
    std::int64_t base; ///< the highest use during the first half
  };

  const std::int64_t half_;
  std::mutex mutex_;
  std::map<std::string, overdraft> overdrafts_; ///< guarded by `mutex_`
};

} // namespace troupe::actors
