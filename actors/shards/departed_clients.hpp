#pragma once
// Closed connections whose publishes may still be on their way to a shard.

#include "actors/shards/proposer.hpp"
#include "actors/shards/unlogged_publisher.hpp"

#include <vector>

namespace troupe::actors {

/// Ends a connection's fence, and its time as a former owner, once this node
/// has no publish of it left (ADR 5). Belongs to the shard's reactor.
class departed_clients {
public:
  departed_clients(shard_access& access, proposer& proposals,
                   const unlogged_publisher& publisher)
    : access_(access),
      proposer_(proposals),
      publisher_(publisher) {}

  /// Closes a fenced connection. Its reactor answers with a `departure`.
  void close(client_ref fenced);
  /// The commands of the batch must have been received before.
  void receive(const command_batch& in) {
    waiting_.insert(waiting_.end(), in.departures.begin(), in.departures.end());
  }
  /// Finishes the departures that have no publish left.
  void sweep();

private:
  shard_access& access_;
  proposer& proposer_;
  const unlogged_publisher& publisher_;
  std::vector<departure> waiting_;
};

} // namespace troupe::actors
