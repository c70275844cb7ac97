#pragma once
// Which lives of nodes are over for each shard, with all that follows.

#include "shard/client_ref.hpp"

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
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
    auto& known = of_shard_[shard][shard::node_of(now)];
    if (!shard::is_before(now, known)) // a leader's report may be an older one
      known = now;
  }
  /// Whether that is so for all of `shards`. The others become awaited.
  bool are_settled(std::size_t shards, shard::node_life now) {
    const std::lock_guard lock(mutex_);
    if (of_shard_.size() < shards)
      of_shard_.resize(shards);
    bool all = true;
    for (std::size_t i = 0; i < shards; ++i)
      if (const auto at = of_shard_[i].find(shard::node_of(now));
          at == of_shard_[i].end() || shard::is_before(at->second, now)) {
        awaited_.insert(i);
        all = false;
      }
    return all;
  }
  /// Whether `are_settled` has missed this shard since the last call. A node
  /// without a replica then asks the shard's leader for `settled_in`.
  bool take_awaited(std::uint16_t shard) {
    const std::lock_guard lock(mutex_);
    return awaited_.erase(shard) != 0;
  }
  std::vector<shard::node_life> settled_in(std::uint16_t shard) const {
    const std::lock_guard lock(mutex_);
    std::vector<shard::node_life> lives;
    if (shard >= of_shard_.size())
      return lives;
    lives.reserve(of_shard_[shard].size());
    for (const auto& node : of_shard_[shard])
      lives.push_back(node.second);
    return lives;
  }

private:
  mutable std::mutex mutex_;
  /// By shard and node; guarded by mutex_.
  std::vector<std::map<std::uint32_t, shard::node_life>> of_shard_;
  std::set<std::size_t> awaited_; ///< shards; guarded by mutex_
};

} // namespace troupe::actors
