#pragma once
// Logs which devices are connected.

#include "base/result.hpp"
#include "devices/changes.hpp"

namespace troupe::actors {

class reactor;
struct shared_state;

/// Gathers the presence changes of all reactors of a node in their order, and
/// proposes them in batches. Thread-safe.
class presence_log {
public:
  /// Called on the connection's reactor. The end of a connection is reported
  /// before its session is released.
  void report(reactor& on, devices::presence_change&& change);
};

/// Sets the devices offline that are online on a node that has ended. It
/// blocks, and the leader of shard 0 calls it once a second.
base::result<void> release_lost_devices(shared_state& node);

} // namespace troupe::actors
