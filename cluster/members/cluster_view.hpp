#pragma once
// A cluster as one of its nodes sees it. Data only.

#include "cluster/links/hub.hpp"
#include "cluster/members/disk_report.hpp"
#include "cluster/members/site_record.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// The replica of a shard, as its node says.
struct replica_figures {
  std::uint16_t shard = 0;
  bool leads = false;
  bool votes = true;                            ///< else it learns
  std::uint16_t voters = 0;                     ///< of the shard
  links::node_id leader = links::node_id::none; ///< that it follows
  std::uint64_t term = 0;
  std::uint64_t applied = 0;        ///< index of the last entry
  std::uint64_t snapshot_bytes = 0; ///< received of its current or last one
};

/// What a node has counted since its start.
struct member_counters {
  std::uint64_t elections = 0;   ///< that it won, of all shards
  std::uint64_t terms = 0;       ///< that began, likewise
  std::uint64_t states_sent = 0; ///< of shards, to nodes far behind
  std::uint64_t states_received = 0;
  std::uint64_t outstanding = 0; ///< proposals now, one a shard at most
  std::uint64_t transfers = 0;   ///< shards whose lead it gave away
  std::uint64_t snapshot_bytes_sent = 0;
};

/// What each node tells the others once a second.
struct node_report {
  std::string version;         ///< of the program
  std::int64_t started_ms = 0; ///< since 1970, by its clock
  std::int64_t wall_ms = 0;    ///< likewise, when it was written
  std::vector<replica_figures> replicas;
  std::vector<links::node_id> hears; ///< other nodes that are up, ascending
  /// The settings that should be equal on all nodes (`links/setting_list.hpp`).
  std::string settings{};
  disk_report disk{};
  bool draining = false; ///< It refuses clients and should lead no shard.
  std::uint32_t cpu_percent = 0; ///< of its process; 100 is one core
  /// The storing nodes that answer it much later than another one does.
  std::vector<links::node_id> late_peers{};
  /// The storing nodes with which this edge node lacks a channel. It may hear
  /// them nevertheless, because reports need only the consensus channel.
  std::vector<links::node_id> unlinked_peers{};
  /// The age of its recovery point, if it is a standby node that has one.
  std::optional<std::chrono::milliseconds> recovery_lag{};
  std::uint64_t copy_entries = 0; ///< see `links::hello`
  bool is_promoting = false;      ///< It is about to restart for its promotion.
};

struct cluster_view {
  struct node {
    links::node_id number = links::node_id::none;
    std::string name;
    std::string address;
    bool here = false;
    bool up = false;                     ///< heard of within the last seconds
    std::chrono::milliseconds silent{0}; ///< since it was heard; -1: never
    std::uint64_t starts = 0;            ///< 0: not met yet
    std::chrono::milliseconds clock_ahead{0}; ///< of the clock here
    node_report says;                         ///< the last one
    links::peer_status link;                  ///< none for this node
    std::uint64_t refusals = 0;               ///< by it, or of it
    /// An operator has told this incarnation not to lead.
    bool resting = false;
    bool is_edge = false; ///< It serves clients and has no replicas.
    bool is_leaving = false;
    std::string zone{};
    std::uint32_t rank = 0; ///< of its zone; see `zone_ranks`
    bool is_slow = false;   ///< see `slow_node_policy`
    std::string site{};
    /// Its site is not the active one, so nothing may wait for it.
    bool is_standby = false;

    /// Whether its last report names `other` as heard.
    bool hears(links::node_id other) const noexcept {
      return std::find(says.hears.begin(), says.hears.end(), other)
             != says.hears.end();
    }
    /// Whether this is a running edge node that could not use `storing` as the
    /// leader of a shard.
    bool is_edge_cut_off_from(links::node_id storing) const noexcept {
      const auto& unlinked = says.unlinked_peers;
      return is_edge && up && !is_standby
             && (!hears(storing)
                 || std::find(unlinked.begin(), unlinked.end(), storing)
                      != unlinked.end());
    }
  };
  struct replica {
    links::node_id on = links::node_id::none;
    bool up = false;
    bool votes = true;
    bool follows = false; ///< the leader, in its term; or leads
    std::uint64_t applied = 0;
    std::uint64_t behind =
      0; ///< entries that the leader has applied, and it not
    /// How long ago the leader was there: some two seconds are none.
    std::chrono::milliseconds late{0};
  };
  struct shard {
    std::uint16_t number = 0;
    links::node_id leader = links::node_id::none; ///< none is known
    std::uint64_t term = 0;
    std::uint64_t applied = 0; ///< there
    bool majority = false;     ///< of its voters follow the leader
    std::vector<replica> replicas;
    // As in `shard_placement`. Without a placement, `placed` is empty, and
    // every storing node has the shard.
    std::vector<links::node_id> placed{};
    std::vector<links::node_id> retiring{};
    links::node_id arriving = links::node_id::none;
    std::vector<links::node_id> learners{};
    bool is_switching = false;
    /// The replicas of `learners` that do not vote. `replicas` lacks them.
    std::vector<replica> standby_replicas{};

    bool is_moving() const noexcept {
      return is_switching || arriving != links::node_id::none
             || !retiring.empty();
    }
  };

  links::node_id here = links::node_id::none;
  std::vector<node> nodes;   ///< by number
  std::vector<shard> shards; ///< by number; none before the node has its logs
  member_counters counters;
  /// The node that reported that `cluster recover` has replaced this node's
  /// cluster. Empty: none has.
  std::string superseded_by;
  /// Nodes that run with data from before a recovery of this cluster.
  std::vector<std::string> superseded_nodes;
  /// The node that was promoted, until every shard has three voters again.
  std::string promoted_node{};
  /// The replicas that each shard should have; 0 means all storing nodes.
  std::uint32_t replicas = 0;
  bool is_settled = true; ///< No move is in progress or due.
  /// The text of the `zone_ranks`. It is empty if all zones are equal.
  std::string leader_zones{};
  site_record sites{};
  /// This node is the first in its `cluster.nodes`, which lacks the other site.
  bool may_found_alone = false;

  const node* find(links::node_id x) const noexcept {
    for (const auto& one : nodes)
      if (one.number == x)
        return &one;
    return nullptr;
  }
  const shard* find_shard(std::uint16_t number) const noexcept {
    for (const auto& one : shards)
      if (one.number == number)
        return &one;
    return nullptr;
  }
  /// Whether the node has, gets or gives up a replica of the shard.
  bool is_placed_on(const shard& group, const node& host) const noexcept {
    const auto lists_host = [&](const std::vector<links::node_id>& all) {
      return std::find(all.begin(), all.end(), host.number) != all.end();
    };
    return group.placed.empty()
             ? !host.is_edge
             : lists_host(group.placed) || lists_host(group.retiring);
  }
  /// How many replicas the shard has once it has moved.
  std::size_t replicas_of(const shard& group) const noexcept {
    return !group.placed.empty()
             ? group.placed.size()
             : static_cast<std::size_t>(
               std::count_if(nodes.begin(), nodes.end(),
                             [](const node& one) { return !one.is_edge; }));
  }
  std::size_t replicas_on(const node& host) const noexcept {
    return static_cast<std::size_t>(
      std::count_if(shards.begin(), shards.end(), [&](const shard& group) {
        return is_placed_on(group, host);
      }));
  }
  bool has_replicas(const node& host) const noexcept {
    return replicas_on(host) != 0;
  }
};

} // namespace troupe::cluster::members
