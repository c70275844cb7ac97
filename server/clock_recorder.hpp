#pragma once
// Records each change of the difference between the shards' time and the clock.

#include "base/background_task.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::actors {
class node;
class node_storage;
} // namespace troupe::actors

namespace troupe::server {

class log_writer;
class membership;

/// Keeps the `shard::clock_history` of streams, and tells the shards the wall
/// clock for receipts and timelines. In a cluster, that is the clock of the
/// majority, and only the leader of shard 0 follows its jumps.
class clock_recorder {
public:
  /// Records what the downtime has changed, and waits for the commit. Call it
  /// before the node serves clients. The references outlive this object.
  /// @param earlier_lag  of the cluster, as it was saved before this start.
  clock_recorder(actors::node& node, const membership& cluster, log_writer& log,
                 std::chrono::milliseconds earlier_lag);

  /// Call it before the node stops.
  void stop() { task_.stop(); }

private:
  /// Returns nothing if the nodes do not agree on the time.
  std::optional<std::int64_t> measure_lead_ms() const;
  std::int64_t shard_time_ms() const;
  std::int64_t recorded_lead_ms() const;
  /// Writes the record of `actors::skipped_downtime`, if this start has
  /// skipped.
  void record_skip(const actors::node_storage& disk, std::int64_t lead_ms);
  /// A node without a say gives the others a few seconds to record a downtime
  /// that its own clock shows. That clock may be wrong, so it then goes on.
  void await_record() const;
  /// Does nothing if the history has this lead.
  void record(std::int64_t first_ms, std::int64_t lead_ms);
  void follow_clock();

  actors::node& node_;
  const membership& cluster_;
  std::int64_t earlier_lag_ms_;
  std::optional<std::int64_t> last_lead_ms_;
  base::background_task task_;
};

} // namespace troupe::server
