#pragma once
// Which lives of nodes are over for each shard, with all that follows.

#include "shard/client_ref.hpp"

#include <cstdint>
#include <map>
#include <mutex>
#include <vector>

namespace troupe::actors {

/// What a session took of a shared group is committed in the session's shard,
/// which then tells the group's. That may still be on its way when the node of
/// the session has ended, and until then nobody else may get the message.
/// Thread-safe.
class ended_lives {
public:
  /// Of the clients of earlier lives, `shard` has nothing more to tell others.
  void settled(std::uint16_t shard, shard::node_life now) {
    const std::lock_guard lock(mutex_);
    if (shard >= of_shard_.size())
      of_shard_.resize(shard + std::size_t{1});
    of_shard_[shard][shard::node_of(now)] = now;
  }
  /// Whether that is so for all of `shards`.
  bool are_settled(std::size_t shards, shard::node_life now) const {
    const std::lock_guard lock(mutex_);
    if (of_shard_.size() < shards)
      return false;
    for (const auto& all : of_shard_)
      if (const auto at = all.find(shard::node_of(now));
          at == all.end() || shard::is_before(at->second, now))
        return false;
    return true;
  }

private:
  mutable std::mutex mutex_;
  /// By shard and node; guarded by mutex_.
  std::vector<std::map<std::uint32_t, shard::node_life>> of_shard_;
};

} // namespace troupe::actors
