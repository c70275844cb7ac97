#pragma once
// The queries that a node has sent through a shard's feed.

#include "actors/feed/feed_client.hpp"

#include <map>
#include <utility>
#include <vector>

namespace troupe::actors {

/// The `feed_client` repeats a query to each new leader. This class keeps its
/// callback, and withdraws it at its deadline. Not thread-safe.
class open_queries {
public:
  explicit open_queries(feed_client& client) : client_(client) {}

  void add(shard_query&& query, shard::time_point deadline,
           query_callback&& done) {
    open_.emplace(client_.read({}, std::move(query)),
                  waiter{deadline, std::move(done)});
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
  struct waiter {
    shard::time_point deadline;
    query_callback done;
  };

  feed_client& client_;
  std::map<std::uint32_t, waiter> open_; ///< by the id of the read
};

} // namespace troupe::actors
