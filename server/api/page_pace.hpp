#pragma once
// How long a page of clients waits before it is made.

#include "auth/token_bucket.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

namespace troupe::server {

/// A page delays the messages of about a millisecond by tens of microseconds.
/// Who asks in a loop would do so to most of them. Not thread-safe.
class page_pace {
public:
  using time_point = std::chrono::steady_clock::time_point;

  explicit page_pace(time_point now)
    : free_({.tokens = 5, .burst = 200}, now) {}

  /// @param query  a hash of what is asked.
  /// @param messages  that the node has received and sent so far.
  std::chrono::milliseconds wait_for(std::size_t query, std::uint64_t messages,
                                     time_point now) {
    const bool traffic = std::exchange(messages_, messages) != messages;
    const bool repeated = std::ranges::count(latest_, query) != 0;
    latest_.push_back(query);
    if (latest_.size() > remembered)
      latest_.pop_front();
    if (free_.take(1, now))
      return {};
    // Who goes through the pages has an end to reach; who polls one has none.
    return std::chrono::milliseconds{repeated && traffic ? 100 : 15};
  }

private:
  static constexpr std::size_t remembered = 16;

  auth::token_bucket free_;
  std::deque<std::size_t> latest_;
  std::uint64_t messages_ = 0;
};

} // namespace troupe::server
