#pragma once
// Logs which devices are connected.

#include "base/result.hpp"
#include "devices/changes.hpp"
#include "net/timing_wheel.hpp"

#include <mutex>
#include <vector>

namespace troupe::actors {

struct device_shared;

/// Gathers the presence changes of all reactors of a node in their order. The
/// first reactor proposes them in batches, so the shards get that order too.
class presence_log final : private net::timing_wheel::timer {
public:
  /// Called on the connection's reactor. The end of a connection is reported
  /// before its session is released.
  void report(device_shared& node, devices::presence_change&& change);
  /// Asks the first reactor to propose the gathered changes now. Any thread may
  /// call it, and it does not wait.
  void propose_soon(device_shared& node);

private:
  void on_timer() override { propose(*timer_node_); }
  void propose(device_shared& node);

  std::mutex mutex_; ///< guards `gathered_`
  std::vector<devices::presence_change> gathered_;
  device_shared* timer_node_ = nullptr; ///< belongs to the first reactor
};

/// Proposes the events to the shards of their devices, and does not wait. It
/// does nothing without devices.
void note_on_timelines(device_shared& node,
                       std::vector<devices::timeline_note> notes);

/// Sets the devices offline that are online on a node that has ended. It
/// blocks, and the leader of shard 0 calls it once a second.
base::result<void> release_lost_devices(device_shared& node);

} // namespace troupe::actors
