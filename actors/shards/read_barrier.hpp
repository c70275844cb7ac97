#pragma once
// Clients that wait until this node's replica of a shard has caught up.

#include "shard/client_ref.hpp"
#include "shard/log/replicated_log.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Lets many waiters share one read index request. A waiter that arrives while
/// a request is open needs the next one, because the answer may be too old.
class read_barrier {
public:
  void add(shard::client_ref who) { next_.push_back(who); }
  /// @returns whether the caller has to send a read index request now.
  bool begin_request() {
    if (!current_.empty() || next_.empty())
      return false;
    current_.swap(next_);
    return true;
  }
  /// @param index  nullopt if the request failed and must be repeated.
  void answered(std::optional<shard::log_index> index) {
    index_ = index;
    if (index)
      return;
    next_.insert(next_.begin(), current_.begin(), current_.end());
    current_.clear();
  }
  /// The entry that has to be applied before `release`, once it is known.
  std::optional<shard::log_index> index() const noexcept { return index_; }
  /// @returns the waiters of the answered request, in the order of arrival.
  std::vector<shard::client_ref> release() {
    index_.reset();
    return std::exchange(current_, {});
  }

private:
  std::vector<shard::client_ref> current_;
  std::vector<shard::client_ref> next_;
  std::optional<shard::log_index> index_;
};

} // namespace troupe::actors
