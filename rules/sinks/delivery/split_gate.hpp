#pragma once
// Keeps the order of topics across the split of the only shard.

#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/delivery/sink_plan.hpp"

namespace troupe::rules::sinks {

/// Whether the sink with this holder has a parked record in shard 0 whose
/// message is below `sequence`, or nullopt if the shard does not answer.
/// Blocks.
std::optional<bool> has_parked_before(shard_port& port,
                                      const std::string& holder,
                                      std::uint64_t sequence,
                                      const std::stop_token& stop);

/// The messages from before a split stay in shard 0, with their positions, so
/// a target recognizes them. A lane reads no other shard until they have left
/// both the sink's backlog and its parked queues. One thread at a time; all
/// that it is given outlives it.
class split_gate {
public:
  /// @param shards  of the lane.
  split_gate(const sink_plan& plan, shard_port& port,
             std::span<const std::uint16_t> shards, std::stop_token stop);

  bool admits(std::uint16_t shard) const { return is_open_ || shard == 0; }
  /// Asks shard 0 if that is due, and waits for its answer.
  void review();
  clock::time_point due_at() const {
    return is_open_ ? worker_pool::never : due_at_;
  }

private:
  /// Whether the sink's backlog has no message from before the split. False
  /// also if shard 0 does not answer.
  bool is_drained(const std::string& holder, std::uint64_t split);

  const sink_plan& plan_;
  shard_port& port_;
  const std::stop_token stop_;
  bool is_open_;
  bool has_warned_ = false;
  const clock::time_point started_at_ = clock::now();
  clock::time_point due_at_{};
};

} // namespace troupe::rules::sinks
