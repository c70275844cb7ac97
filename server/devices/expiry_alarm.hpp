#pragma once
// The alarm that counts the devices whose certificates expire soon.

#include "base/result.hpp"

#include <chrono>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {

/// Reads only the beginning of the index of expiries. For one thread, which it
/// blocks.
class expiry_alarm {
public:
  /// Counts again if that is due. After a failure, the alarm stays as it is.
  /// @param leads  Only the leader of shard 0 has the alarm.
  base::result<void> step(actors::shared_state& node, bool leads,
                          std::chrono::milliseconds warning_time);

private:
  std::chrono::steady_clock::time_point next_count_{};
};

} // namespace troupe::server
