#pragma once
// Connections whose node has not reported their end.

#include "shard/records.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace troupe::actors {

/// The connections that lost a session of one shard without releasing it. A
/// node that is only slow releases them later and reports their end itself. If
/// the node is declared dead first, another node has to report it. Every
/// replica keeps this list in memory. Not thread-safe.
class lost_owners {
public:
  struct owner {
    std::string client_id;
    shard::session_user_ptr user; ///< may be null
    shard::time_point lost_at{};  ///< in the time of the shard
    bool taken_over = false;      ///< before its node was declared dead
  };
  using by_epoch = std::map<std::uint64_t, owner>;

  bool empty() const noexcept { return lives_.empty(); }

  void add(shard::node_life life, std::uint64_t epoch, owner lost) {
    lives_[life].emplace(epoch, std::move(lost));
  }
  /// The node has released the session after all.
  void released(shard::node_life life, std::uint64_t epoch) {
    const auto at = lives_.find(life);
    if (at != lives_.end() && at->second.erase(epoch) != 0
        && at->second.empty())
      lives_.erase(at);
  }
  /// Removes and returns the connections of each life that `is_over`.
  template <class Predicate>
  std::map<shard::node_life, by_epoch> take_ended(Predicate is_over) {
    std::map<shard::node_life, by_epoch> ended;
    for (auto at = lives_.begin(); at != lives_.end();)
      if (const auto current = at++; is_over(current->first))
        ended.insert(lives_.extract(current));
    return ended;
  }

private:
  std::map<shard::node_life, by_epoch> lives_;
};

} // namespace troupe::actors
