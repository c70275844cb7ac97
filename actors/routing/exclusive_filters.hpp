#pragma once
// The `$exclusive/` filters that are taken on this node.

#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>

namespace troupe::actors {

/// Clients are named by `hash64` of their identifier. Thread-safe.
class exclusive_filters {
public:
  /// @returns false if another client holds the filter.
  bool hold(std::string_view filter, std::uint64_t client) {
    const std::lock_guard lock(mutex_);
    return holders_.try_emplace(std::string{filter}, client).first->second
           == client;
  }
  /// Does nothing unless `client` holds the filter.
  void release(std::string_view filter, std::uint64_t client) {
    const std::lock_guard lock(mutex_);
    if (const auto at = holders_.find(std::string{filter});
        at != holders_.end() && at->second == client)
      holders_.erase(at);
  }

private:
  std::mutex mutex_;
  std::unordered_map<std::string, std::uint64_t> holders_;
};

} // namespace troupe::actors
