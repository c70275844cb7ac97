#pragma once
// Reads that wait on a shard's leader until it has proved that it is current.

#include "actors/feed/feed_server.hpp"

#include <iterator>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Lets many waiters share one read index request. A waiter that arrives while
/// a request is open needs the next one, because the answer may be too old.
class read_barrier {
public:
  void add(node_read&& read) { next_.push_back(std::move(read)); }
  /// @returns whether the caller has to send a read index request now.
  bool begin_request() {
    if (!current_.empty() || next_.empty())
      return false;
    current_.swap(next_);
    return true;
  }
  /// The request has failed, so its waiters need the next one.
  void repeat() {
    next_.insert(next_.begin(), std::make_move_iterator(current_.begin()),
                 std::make_move_iterator(current_.end()));
    current_.clear();
  }
  /// @returns the waiters of the answered request, in the order of arrival.
  std::vector<node_read> release() { return std::exchange(current_, {}); }
  /// Forgets the waiters that no request is open for.
  void drop_waiting() noexcept { next_.clear(); }

private:
  std::vector<node_read> current_;
  std::vector<node_read> next_;
};

} // namespace troupe::actors
