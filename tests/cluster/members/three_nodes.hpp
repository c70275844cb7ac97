#pragma once
// Whole nodes of a cluster, three by default, on one thread and one clock.

#include "actors/node.hpp"
#include "cluster/members/replicas.hpp"
#include "cluster/members/shard_alignment.hpp"
#include "tests/actors/client.hpp"
#include "tests/cluster/members/cluster_shape.hpp"
#include "tests/support/seed.hpp"
#include "tests/support/temporary_directory.hpp"

#include <array>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

namespace troupe::test {

using namespace std::chrono_literals;

/// Owns the nodes, their disks and clients, and what is on its way between
/// them. Nodes are numbered from 1.
class three_nodes {
public:
  static constexpr std::uint32_t count = 3;

  /// All are up and idle, at the newest cluster version that they offer. Node 1
  /// leads shard 0, and nodes 2 and 3 lead the others.
  /// @param how  but for who they are.
  /// @param apart  by so much the wall clock of each node is ahead of that of
  ///               the one before.
  /// @param configures  settings of the node with that number.
  using configuration =
    std::function<void(std::uint32_t node, actors::node_options&)>;
  explicit three_nodes(cluster::members::replica_options how = {},
                       std::chrono::milliseconds apart = 0ms,
                       configuration configures = {});
  /// For tests of upgrades: the cluster still has the oldest version.
  struct not_finalized {};
  three_nodes(not_finalized, cluster::members::replica_options how);
  /// Only node 1 is there, and no member of anything, until `grow`.
  struct one_node {};
  three_nodes(one_node, cluster::members::replica_options how,
              configuration configures = {});
  /// The nodes form a cluster as real ones do. On return all but the spare
  /// nodes are ready, and the shards are placed. Leaders are on any node.
  explicit three_nodes(const cluster_shape& shape,
                       cluster::members::replica_options how = {},
                       configuration configures = {});
  ~three_nodes();
  three_nodes(const three_nodes&) = delete;
  three_nodes& operator=(const three_nodes&) = delete;

  /// Until nobody has anything to do.
  void run_until_idle();
  void advance(std::chrono::milliseconds time);
  /// Stops in the middle of what is under way.
  void run_until(const std::function<bool()>& holds);

  /// Does not wait for the CONNACK.
  client& begin_connect(std::uint32_t node, const connect_shape& shape);
  /// Waits for it.
  client& connect(std::uint32_t node, const connect_shape& shape);
  /// Waits for the SUBACK.
  void subscribe(client& who, const std::string& filter,
                 const subscribe_shape& shape = {});

  /// Its process ends at once; its clients see their connections end.
  void kill(std::uint32_t node);
  /// A graceful shutdown, while the other nodes go on.
  void stop(std::uint32_t node);
  /// And begins again on what it had on its disk.
  /// @param waits  until it has caught up.
  void start(std::uint32_t node, bool waits = true);
  bool ready(std::uint32_t node) const;
  /// Its process is stopped, or goes on. What is sent to it meanwhile is lost.
  void pause(std::uint32_t node, bool stopped = true);
  /// It reaches nobody, or does again; its clients reach it.
  void cut(std::uint32_t node, bool is_cut = true);
  /// Cuts the node off as a firewall does that refuses connections.
  void reject(std::uint32_t node);
  /// Stops or resumes the writes of the node's state database.
  void stall_state(std::uint32_t node, bool stalled);
  /// Stops or resumes the writes of the node's log.
  void stall_log(std::uint32_t node, bool stalled);
  /// Stops or resumes its reader threads, which also write a snapshot's files.
  void stall_readers(std::uint32_t node, bool stalled);
  /// Kills all nodes, and starts this one as the only member of the cluster.
  /// @param sink_holds  the subscriptions that rules are supposed to have.
  cluster::members::alignment_report recover(
    std::uint32_t node, const std::vector<shard::hold_command>& sink_holds,
    std::chrono::milliseconds will_hold = 0ms, bool promotes_site = false);
  actors::node& running_node(std::uint32_t number);
  /// What it proposes takes so long to the others.
  void slow_down(std::uint32_t node, std::chrono::milliseconds by);
  /// It was told that the others have given it up.
  bool was_given_up(std::uint32_t node) const;
  /// The number of the last start of `node` that `by` knows; 0: of none.
  std::uint64_t last_start(std::uint32_t node, std::uint32_t by) const;
  /// The others have waited long enough for a node that was killed.
  void give_up(std::uint32_t node);
  /// Likewise, but only one shard knows so far.
  void give_up(std::uint32_t node, std::uint16_t shard);
  /// Node 1 dies. What it had on its disk begins a cluster, and the others join
  /// it with empty ones.
  /// @param data  a directory that takes the place of what it had; empty: none.
  void grow(const std::filesystem::path& data = {});
  /// Its disk is lost, while it is down.
  /// @param tells  the others; else they have to notice, which takes
  ///               a cluster that has grown.
  void wipe(std::uint32_t node, bool tells = true);

  /// Has all shards of the node write their rows now.
  void flush(std::uint32_t node);

  /// As if no majority of the nodes had disk space.
  void refuse_writes(bool refuses);

  /// Letters of shard 0 to that node wait until it is called with 0.
  void hold_back(std::uint32_t node);

  /// From now on, peer messages are lost if `which` returns true for them.
  using letter_filter =
    std::function<bool(std::uint32_t from, const cluster::links::letter&)>;
  void lose(letter_filter which) { loses_ = std::move(which); }

  // These need a `cluster_shape`.
  /// Adds a spare node to the member list, starts it, and waits until it is
  /// ready. Replicas move there afterwards.
  void join(std::uint32_t node);
  /// Marks the node as leaving. It keeps running.
  void leave(std::uint32_t node);
  /// Changes the member list, and waits for the commit.
  void
  change_nodes(const std::function<void(cluster::members::node_list&)>& edit);
  /// Runs until no replica moves, and none is left where it has no vote.
  void settle_placement();

  std::uint32_t size() const noexcept;
  bool is_edge(std::uint32_t node) const;
  /// Transfers the leadership of the shard to one of its voters, and waits.
  void lead(std::uint32_t node, std::uint16_t shard);
  /// The sorted numbers of the shard's voters, as its leader has them.
  std::vector<std::uint32_t> voters(std::uint16_t shard) const;
  bool has_replica(std::uint32_t node, std::uint16_t shard) const;
  /// A running storing node that has no replica of the shard.
  std::uint32_t without_replica(std::uint16_t shard) const;
  /// Those of the reactor on which the shard lives.
  cluster::members::replicas& replicas_on(std::uint32_t node,
                                          std::uint16_t shard) const;
  /// The bytes of the peer messages that were sent to the node.
  std::size_t bytes_to(std::uint32_t node) const;

  /// A node that leads the shard.
  std::uint32_t leader(std::uint16_t shard = 0) const;
  /// Letters of that kind that any node has sent.
  std::size_t sent(cluster::members::letter_kind kind) const;
  /// Entries in the logs on its disk.
  std::size_t logged(std::uint32_t node) const;
  /// Whether one of its shards goes on from a state that another node sent.
  bool got_state(std::uint32_t node) const;
  /// All rows on its disk, but for messages that are kept: each node has pages
  /// of its own of these, and cleans them away in its own time.
  std::map<std::string, std::string> rows(std::uint32_t node) const;

private:
  struct member;
  struct letter {
    shard::node_id from;
    cluster::links::letter what;
    std::chrono::steady_clock::time_point at; ///< not before
  };
  bool take_turns();
  void start_all();
  void elect();
  void finalize(base::cluster_version version = base::newest_cluster_version);
  /// Gives tests the same leaders, whichever nodes have won the elections.
  void place_leaders();
  void found_with_first_node();
  /// Does twice a second what the server does for a cluster with a shape.
  void maintain();
  /// A running node that leads the shard and reaches others, or else null.
  member* find_leader(std::uint16_t shard) const;
  bool is_placed() const;

  cluster::members::replica_options how_;
  configuration configures_;
  std::optional<cluster_shape> shape_;
  std::chrono::steady_clock::time_point maintain_at_{};
  std::chrono::milliseconds apart_{0};
  bool alone_ = false;         ///< before `grow`
  std::uint32_t survivor_ = 0; ///< the only voter after `recover`
  std::map<cluster::members::letter_kind, std::size_t> sent_;
  std::chrono::steady_clock::time_point now_{1h};
  std::mt19937 random_{given_seed().value_or(1)}; ///< for all nodes
  std::deque<letter> on_its_way_;
  std::uint32_t behind_ = 0; ///< see `hold_back`
  std::deque<letter> held_back_;
  letter_filter loses_;
  std::vector<std::unique_ptr<member>> members_;
};

} // namespace troupe::test
