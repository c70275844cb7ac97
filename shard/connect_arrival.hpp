#pragma once
// Orders a CONNECT with the grants of its session (ADR 35).

#include "shard/records.hpp"

#include <chrono>

namespace troupe::shard {

/// When a CONNECT reached its node's socket, however long it waited there.
struct connect_arrival {
  /// The resolution of the kernel's timestamps and of the nodes' clocks.
  static constexpr std::chrono::milliseconds resolution{20};
  /// A client is assumed to wait for a CONNACK at least this long.
  static constexpr std::chrono::milliseconds prompt{250};

  time_point at = never; ///< In shard time; `never` for an operator's claim.
  /// The CONNECT may have arrived this much earlier than `at`.
  std::chrono::milliseconds error{0};

  bool is_known() const noexcept { return at != never; }
  /// Whether it arrived measurably before `moment`, which may be `never` for
  /// an unknown one.
  bool precedes(time_point moment) const noexcept {
    return is_known() && moment != never && at + resolution < moment;
  }
  /// Whether the session's latest grant rules this CONNECT out. If the clocks
  /// cannot order the two, only a CONNECT that is decided promptly counts.
  bool is_outdated(time_point granted_at, time_point now) const noexcept {
    if (!is_known() || granted_at == never)
      return false;
    const auto earliest = at - error;
    return now - earliest > prompt ? earliest <= granted_at
                                   : precedes(granted_at);
  }
};

} // namespace troupe::shard
