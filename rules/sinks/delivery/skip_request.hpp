#pragma once
// An operator's request to make dead letters of records that block an action.

#include <atomic>
#include <cstddef>

namespace troupe::rules::sinks {

/// A worker gives up its first waiting record, and then each next one that
/// fails, until it has skipped `count` or a record succeeds. The caller watches
/// the progress from its own thread.
struct skip_request {
  explicit skip_request(std::size_t most) : count(most) {}

  const std::size_t count;
  std::atomic<std::size_t> skipped{0};
  /// The request has ended, and its dead letters are stored.
  std::atomic<bool> done{false};
};

} // namespace troupe::rules::sinks
