#pragma once
// All data that the reactors of a node share, as shards and the code above them
// see it.

#include "actors/clients/client_shared.hpp"
#include "actors/quotas/node_quota.hpp"
#include "actors/shards/ended_lives.hpp"
#include "actors/shards/latest_lives.hpp"

namespace troupe::actors {

class late_nodes;
class node_storage;
class node_switch;
class reactor;
class shard_actor;

/// It is made first, and destroyed last.
struct shared_state : client_shared {
  shared_state(caf::actor_system& actors, const node_options& settings,
               log_sink sink);
  ~shared_state();

  std::vector<std::unique_ptr<reactor>> reactors;
  /// The actors of `shards`; for their reactors, until these end.
  std::vector<shard_actor*> shard_actors;
  const std::unique_ptr<node_switch> splitting;
  node_quota retained_quota;
  node_quota delayed_quota;
  /// Set before the reactors run. Null: the node has no disk.
  node_storage* storage = nullptr;
  const std::unique_ptr<late_nodes> late;
  actors::ended_lives ended_lives;
  actors::latest_lives latest_lives;

  /// The other nodes have ended this life of the node while it was away: see
  /// `node_options::on_given_up`. Any thread.
  void given_up();
  /// A recovery has replaced this node's cluster. From now on, the node commits
  /// and acknowledges nothing, and its clients are disconnected. Any thread.
  void supersede();

private:
  const std::unique_ptr<shard_port> own_port_;
  std::atomic<bool> given_up_{false};
};

} // namespace troupe::actors
