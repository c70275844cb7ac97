#pragma once
// The settings, the index, the shards' addresses and the condition of a node.

#include "actors/options/node_options.hpp"
#include "actors/routing/messages.hpp"
#include "actors/routing/metadata/record_board.hpp"
#include "actors/routing/metadata/skipped_downtime.hpp"
#include "actors/routing/shard_layout.hpp"
#include "actors/routing/shard_locations.hpp"
#include "actors/routing/subscription_index.hpp"
#include "actors/runtime/pinned_actor.hpp"
#include "actors/runtime/runtime_shared.hpp"
#include "actors/tenants/tenant_table.hpp"

namespace troupe::actors {

class disk_status;
class routing_reactor;
class shard_port;

struct routing_shared : runtime_shared {
  routing_shared(caf::actor_system& actors, const node_options& settings,
                 log_sink sink);

  /// Whether other nodes have a part in what shards do.
  bool clustered() const noexcept {
    return options.life != shard::node_life::alone;
  }
  // A split changes `options.actors`, which only reactors may read for these.
  std::size_t shard_count() const noexcept { return layout.map().count; }
  std::uint16_t shard_of_topic(std::string_view topic) const noexcept {
    const auto& map = layout.map();
    return shard::shard_of_topic(topic, map.count, map.keys);
  }

  node_options options;
  /// The vectors by shard have room for its `capacity`.
  shard_layout layout{{options.actors.shards, options.actors.topic_keys}};
  /// By index. Higher layers hide it by a list of their own type.
  std::vector<routing_reactor*> reactors;
  reclaimer graveyard;
  subscription_index index;
  std::vector<actor_of<shard_interface>> shards; ///< by shard number
  shard_locations locations{layout.capacity()};
  // The layer of the shards sets these two before the reactors run.
  shard_port* port = nullptr;
  disk_status* disk = nullptr; ///< null: the node has no disk
  std::uint64_t route_seed;    ///< see `route_of`

  /// Retained messages by shard, so that nobody asks those without any. Raised
  /// before a message is routed; a subscriber reads it after it joined the
  /// index, so either of the two sees the other. In a cluster it is 0 or 1.
  std::vector<std::atomic<std::int64_t>> retained_in_shard;
  /// `shard_totals::has_event_group` by shard.
  std::vector<std::atomic<bool>> event_groups;
  record_board records{*this};
  skipped_downtime downtime{*this};
  tenant_table tenants;

  std::atomic<bool> has_started{false}; ///< its shards have settled
  std::atomic<bool> stopping{false};
  /// No majority of the cluster's nodes answers: nobody new is taken.
  std::atomic<bool> cut_off{false};
  /// Operators' questions are given up: the node is about to end.
  std::atomic<bool> no_more_questions{false};
  /// Nothing is taken that would need the disk.
  std::atomic<bool> disk_full{false};
  /// The shards whose leaders have announced `shard_totals::full_filters`.
  std::atomic<int> shards_with_full_filters{0};
  /// The replicas stand still, because the disk is full, stalled or has failed.
  std::atomic<bool> replicas_suspended{false};
  /// This cluster node serves no clients, because its disk has failed, or its
  /// cluster's version lets no node serve without replicas.
  std::atomic<bool> withdrawn{false};
  std::atomic<bool> superseded{false}; ///< see `shared_state::supersede`
  /// If this node has no lease, the cause is its disk and not the other nodes.
  std::atomic<bool> disk_faulty{false};
};

} // namespace troupe::actors
