#pragma once
// The time of messages, which all nodes of a cluster share.

#include "protocol/types.hpp"

#include <atomic>

namespace troupe::actors {

/// Steady clocks drift apart, and that of a paused virtual machine stands
/// still. This clock therefore moves forward to the latest time that the node
/// has heard of, and never back (ADR 47). Thread-safe.
class message_clock {
public:
  using time_point = protocol::time_point;

  /// How far this clock is ahead of the node's steady clock.
  time_point::duration lead() const noexcept {
    return lead_.load(std::memory_order_relaxed);
  }
  time_point at(time_point steady) const noexcept { return steady + lead(); }
  /// @param steady  must have been read after `theirs` has arrived.
  void hear(time_point theirs, time_point steady) noexcept {
    auto known = lead();
    while (theirs - steady > known
           && !lead_.compare_exchange_weak(known, theirs - steady)) {
    }
  }

private:
  std::atomic<time_point::duration> lead_{};
};

} // namespace troupe::actors
