#pragma once
// Decides which readers at the end of a stream have a new message.

#include "shard/streams/stream_records.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace troupe::actors {

/// The readers of one reactor that wait for one stream in one shard. Its owner
/// reads the topics of new messages once for all of them.
class stream_tail {
public:
  struct waiter {
    std::weak_ptr<const void> owner; ///< The waiter ends with it.
    std::string_view filter;         ///< lives as long as `owner`
    std::uint64_t after = 0;         ///< position
    /// Tells the reader that no message up to a position matches its filter.
    std::function<void(std::uint64_t)> pass;
    /// Ends the wait, because the reader has to ask the shard.
    std::function<void()> wake;
  };

  void add(waiter&& one) { waiters_.push_back(std::move(one)); }
  /// Removes the waiters whose owners have ended. @returns whether any is left.
  bool prune();
  /// Wakes the readers for which a common scan does not pay.
  /// @param last  the position of the shard's newest message.
  /// @returns the position after which the topics are needed, if any are.
  std::optional<std::uint64_t> begin_scan(std::uint64_t last);
  void end_scan(const shard::stream_page& topics);
  void wake_all();

private:
  void wake_if(const std::function<bool(waiter&)>& is_due);

  std::vector<waiter> waiters_;
  std::uint64_t scanned_ = 0; ///< position; 0 before the first `begin_scan`
};

} // namespace troupe::actors
