#pragma once
// The latest life of each node that any shard of this one has heard of.

#include "shard/client_ref.hpp"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <vector>

namespace troupe::actors {

/// Lives end in one shard after the other. A client that has its session back,
/// since a life has ended in the shard of that, must not publish to a shard
/// that still takes what the client sent in that life. Thread-safe.
class latest_lives {
public:
  /// What one shard knows, so that it needs the lock only when a life is new.
  struct view {
    std::uint64_t revision = 0;
    std::vector<shard::node_life> lives; ///< one of each node
  };

  void tell(shard::node_life life, view& by) {
    if (std::any_of(by.lives.begin(), by.lives.end(), [&](auto x) {
          return x == life || shard::is_before(life, x);
        }))
      return;
    {
      const std::lock_guard lock(mutex_);
      const auto at = std::find_if(lives_.begin(), lives_.end(), [&](auto x) {
        return shard::node_of(x) == shard::node_of(life);
      });
      if (at == lives_.end())
        lives_.push_back(life);
      else if (shard::is_before(*at, life))
        *at = life;
      revision_.fetch_add(1, std::memory_order_release);
    }
    refresh(by);
  }
  void refresh(view& x) const {
    if (x.revision == revision_.load(std::memory_order_acquire))
      return;
    const std::lock_guard lock(mutex_);
    x = {revision_.load(std::memory_order_relaxed), lives_};
  }

private:
  mutable std::mutex mutex_;
  std::vector<shard::node_life> lives_;    ///< guarded by mutex_
  std::atomic<std::uint64_t> revision_{0}; ///< changes under mutex_
};

} // namespace troupe::actors
