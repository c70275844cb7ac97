#pragma once
// Keeps a shared group's messages in order across a split (ADR 69).

#include "shard/groups/group_delivery.hpp"
#include "shard/state/shard_outbox.hpp"

#include <cstddef>
#include <cstdint>
#include <map>

namespace troupe::shard {

/// Owns `group_row::is_gated`. A group's earlier messages stay in shard 0, so
/// its copies in the new shards lease nothing until shard 0 opens their gates.
/// With a hash, each slot has a gate, so a hung member stops only its own keys.
class group_gates {
public:
  group_gates(shard_context& context, filter_table& filters,
              group_table& groups, cluster_groups& cluster,
              group_delivery& delivery, shard_outbox& outbox)
    : context_(context),
      filters_(filters),
      groups_(groups),
      cluster_(cluster),
      delivery_(delivery),
      outbox_(outbox) {}

  /// At the cut, for each group.
  void close_all();
  /// After the division, rebuilds the groups' queues as a start would.
  void follow_layout();
  void load(std::uint32_t filter);

  /// Whether `review` has something to do. Only shard 0 has.
  bool are_closed() const noexcept { return !closed_.empty(); }
  /// On the leader, proposes to open the gates whose messages are out.
  void review(time_point now);
  /// Applies a `group_cursor_command` whose `up_to` is 0.
  void open(const group_cursor_command& x, time_point now);

private:
  struct closed_gate {
    time_point until = never; ///< when the leader stops waiting for the leases
    std::ptrdiff_t old_leases = 0; ///< at the last review
  };

  /// Whether a message from before the split has no member yet.
  bool has_waiting(filter_state& row);
  void hand_out(filter_state& row);
  void propose_finished_keys(filter_state& row);

  shard_context& context_;
  filter_table& filters_;
  group_table& groups_;
  cluster_groups& cluster_;
  group_delivery& delivery_;
  shard_outbox& outbox_;
  std::map<std::uint32_t, closed_gate> closed_; ///< by filter number
};

} // namespace troupe::shard
