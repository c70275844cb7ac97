#pragma once
// What a shard does when other nodes are slow, silent or dead.

#include "actors/shards/proposer.hpp"
#include "actors/shards/shard_replica.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

namespace troupe::actors {

/// Gathers the commands that free sessions and shared messages from failed
/// nodes. The caller proposes the commands. A single node never needs it.
class node_failures {
public:
  node_failures(shard_replica& replica, proposer& proposals)
    : reactor_(replica.here()),
      replica_(replica),
      proposer_(proposals) {}

  /// On the leader, ends the wait of claims whose owner's node is silent.
  /// @param refusing  the nodes that refuse connections, as a killed one does.
  void serve_without(const std::function<bool(shard::node_life)>& is_silent,
                     const std::set<std::uint32_t>& refusing);
  /// On the leader, logs any change in which nodes shared groups should avoid.
  /// @returns whether there was a change.
  bool mark_slow_nodes(const std::vector<std::uint32_t>& numbers);
  /// Tells `ended_lives` of each earlier incarnation whose forwarded commands
  /// have all been confirmed.
  void note_settled();
  /// On the leader, frees the shared messages of incarnations that all shards
  /// have settled.
  void free_settled_messages();

private:
  /// The end of the outbox when the shard first saw a node's incarnation.
  struct outbox_mark {
    shard::node_life life = shard::node_life::alone;
    std::vector<shard::cursor> up_to;
    bool is_confirmed = false;
  };

  reactor& reactor_;
  shard_replica& replica_;
  proposer& proposer_;
  std::map<std::uint32_t, outbox_mark> marks_; ///< by node
};

} // namespace troupe::actors
