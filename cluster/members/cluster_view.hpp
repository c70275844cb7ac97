#pragma once
// A cluster as one of its nodes sees it. Data only.

#include "cluster/links/hub.hpp"
#include "cluster/members/disk_report.hpp"

#include <chrono>
#include <cstdint>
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
  std::uint64_t applied = 0; ///< index of the last entry
};

/// What a node has counted since its start.
struct member_counters {
  std::uint64_t elections = 0;   ///< that it won, of all shards
  std::uint64_t terms = 0;       ///< that began, likewise
  std::uint64_t states_sent = 0; ///< of shards, to nodes far behind
  std::uint64_t states_received = 0;
  std::uint64_t outstanding = 0; ///< proposals now, one a shard at most
  std::uint64_t transfers = 0;   ///< shards whose lead it gave away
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

  const node* find(links::node_id x) const noexcept {
    for (const auto& one : nodes)
      if (one.number == x)
        return &one;
    return nullptr;
  }
};

} // namespace troupe::cluster::members
