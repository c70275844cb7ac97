#pragma once
// The part of a long downtime that the shards' time has skipped.

#include "protocol/message.hpp"
#include "shard/streams/clock_history.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

namespace troupe::actors {

struct routing_shared;

/// A node cannot tell a long stop from a wrong clock. The shards' time
/// therefore decides what is deleted, and the wall clock what is delivered. A
/// message that has expired only by the wall clock is *withheld*, until that
/// clock is set back. Thread-safe.
class skipped_downtime {
public:
  using time_point = protocol::time_point;

  /// The metadata record of the last start that has skipped time. It has the
  /// shards' time and the wall clock's lead after that start, in milliseconds.
  static constexpr std::string_view record_key = "clock-skip";

  explicit skipped_downtime(routing_shared& node) : node_(node) {}

  /// Follows that record and the `shard::clock_history`. Call it once, before
  /// the node starts.
  void watch();

  /// The time by which a message expires for its receivers at `now`.
  time_point for_expiry(const protocol::message& x, time_point now) const {
    if (x.has_expiry() && is_active_.load(std::memory_order_relaxed))
      [[unlikely]]
      return now + skipped_since(x);
    return now;
  }
  bool withholds(const protocol::message& x, time_point now) const {
    return x.expired(for_expiry(x, now)) && !x.expired(now);
  }

private:
  std::chrono::milliseconds skipped_since(const protocol::message& x) const;
  void update(std::string_view key, const std::string& value);

  routing_shared& node_;
  std::atomic<bool> is_active_{false};
  std::atomic<std::int64_t> resumed_ms_{0};
  mutable std::mutex mutex_; ///< guards the next two
  std::int64_t lead_ms_ = 0; ///< after the skip
  shard::clock_history history_{std::string_view{}};
};

/// The reason in the dead letter of a withheld message.
inline constexpr std::string_view withheld_reason =
  "by the system clock, the message has expired while the broker was down; "
  "replay it only if that clock was wrong";

} // namespace troupe::actors
