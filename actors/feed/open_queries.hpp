#pragma once
// The queries that a node has sent through a shard's feed.

#include "actors/feed/feed_client.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace troupe::actors {

/// The `feed_client` repeats a query to each new leader. This class keeps its
/// callback, and withdraws it at its deadline. Not thread-safe.
class open_queries {
public:
  explicit open_queries(feed_client& client) : client_(client) {}

  void add(shard_query&& query, shard::time_point now,
           std::chrono::milliseconds timeout, query_callback&& done) {
    const auto* values = std::get_if<device_values_query>(&query);
    const bool is_lookup = values != nullptr && values->keys.size() == 1;
    open_.emplace(client_.read({}, std::move(query)),
                  waiter{now + timeout, timeout,
                         is_lookup && open_.size() < renewed_max,
                         std::move(done)});
  }
  /// The leader has answered a read of any kind.
  void note_answer(std::uint32_t id) noexcept {
    oldest_answered_ = std::min(oldest_answered_, id);
  }
  /// Restarts the timeout of each lookup of one device that has moved up in the
  /// queue since the last call, because a failed lookup refuses a client.
  void renew_lookups(shard::time_point now) {
    for (auto at =
           open_.upper_bound(std::exchange(oldest_answered_, UINT32_MAX));
         at != open_.end(); ++at)
      if (at->second.is_renewed)
        at->second.deadline = now + at->second.timeout;
  }
  /// @param id  of a read that `feed_client::finish_read` has just ended.
  void finish(std::uint32_t id, shard_answer_ptr answer) {
    if (auto found = open_.extract(id))
      found.mapped().done(std::move(answer));
  }
  /// Fails the queries whose deadline is not after `now`.
  void expire(shard::time_point now) {
    std::vector<std::uint32_t> over;
    for (const auto& entry : open_)
      if (entry.second.deadline <= now)
        over.push_back(entry.first);
    for (const auto id : over) {
      client_.finish_read(id);
      finish(id, nullptr);
    }
  }

private:
  /// Bounds the lookups that clients leave behind when they give up.
  static constexpr std::size_t renewed_max = 65'536;

  struct waiter {
    shard::time_point deadline;
    std::chrono::milliseconds timeout;
    bool is_renewed;
    query_callback done;
  };

  feed_client& client_;
  std::map<std::uint32_t, waiter> open_; ///< by the id of the read
  std::uint32_t oldest_answered_ = UINT32_MAX;
};

} // namespace troupe::actors
