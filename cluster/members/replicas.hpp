#pragma once
// The cluster's side of the shards that live on one reactor.

#include "actors/shards/reactor.hpp"
#include "cluster/members/append_scheduler.hpp"
#include "cluster/members/cluster_view.hpp"
#include "cluster/members/letters.hpp"
#include "cluster/members/life_watch.hpp"
#include "cluster/members/placement_service.hpp"
#include "cluster/members/rank_watch.hpp"
#include "cluster/members/state_turns.hpp"
#include "cluster/members/tick_pace.hpp"
#include "cluster/raft/member_log.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

class raft_replica;
class shard_member;

struct replica_options {
  shard::node_life self{};
  /// The storing members. Empty: not known yet, see `set_voters`.
  std::vector<shard::node_id> voters;
  /// One of `voters` has begun the cluster, or its data has: a shard that has
  /// no state here takes part in nothing before it has got one. Else all of
  /// them begin together, with nothing.
  bool joins = false;
  std::chrono::milliseconds tick{100};
  /// In ticks: how long followers wait for a leader, up to twice as long.
  std::uint32_t election_ticks = 10;
  /// The node's logs keep this much for members that come back, and more of
  /// recent entries; see `kept_entries`. A member that needs more gets a
  /// snapshot.
  std::size_t kept_bytes = std::size_t{256} << 20;
  /// Of the effects of all shards, so much stays in memory for nodes that lag.
  /// A node that needs more disconnects its clients.
  std::size_t feed_bytes = std::size_t{256} << 20;
  std::size_t state_part_bytes = std::size_t{256} << 10;
  /// Of a state that comes, so much waits in memory; a larger one in files.
  std::size_t state_memory_bytes = std::size_t{16} << 20;
  /// After so long without a majority a node serves no clients, and the others
  /// give it up when they have not heard of it for longer. 0: neither.
  std::chrono::milliseconds node_timeout{0};
  /// Called on a reactor when its replicas must not go on; does not return.
  /// Empty: it throws there.
  std::function<void(std::string_view what)> on_failure{};
  /// Storing nodes that are asked who leads a shard, beside `voters`.
  std::vector<shard::node_id> contacts{};
  /// A storing node starts with a replica of every shard, and waits for their
  /// state. Otherwise it opens only those that it has stored.
  bool opens_all = true;
  placement_options placement{};
  /// Called before `on_failure` if the failure is a conflict. It need not
  /// return.
  std::function<void(const cluster::raft_conflict&)> on_conflict{};
};

/// Drives the Raft engine of a reactor: once in a turn in which something came
/// for it. On the reactor's thread, unless said otherwise.
class replicas final : private net::timing_wheel::timer {
public:
  replicas(actors::reactor& on, const replica_options& options, post& out);
  /// After the logs, when the reactor has ended.
  ~replicas() override = default;
  replicas(const replicas&) = delete;
  replicas& operator=(const replicas&) = delete;

  /// For `environment::make_log`, before the reactor runs; any thread.
  std::unique_ptr<shard::replicated_log> make_log(actors::log_parts&& parts);

  /// Null if the shard lives on another reactor.
  shard_member* member_of(std::uint16_t shard) const noexcept {
    return shard < members_.size() ? members_[shard] : nullptr;
  }
  /// Null also if this node has no replica of the shard.
  raft_replica* replica_of(std::uint16_t shard) const noexcept;
  cluster::raft_log* raft(std::uint16_t shard) const noexcept;

  /// The shards for which a starting node need not wait, and those for which
  /// the founder of a cluster need not; see `awaits_replica`. Any thread.
  std::size_t joined() const noexcept { return joined_.load(); }
  std::size_t complete() const noexcept { return complete_.load(); }

  /// From another node, which sent it to `channel`. Any thread.
  /// @param owed  `post::taken` is to tell when the reactor is done with it.
  void receive(shard::node_id from, std::uint16_t channel,
               const base::shared_bytes& bytes, bool owed = false);
  /// What was on its way to `peer` may be lost. Any thread.
  void link_came_up(shard::node_id peer, links::lane in = links::lane::bulk);
  /// `peer`, which is down, has lost its disk: where a shard is led here it is
  /// taken out, and joins as one that is new. It must not start before that:
  /// what it once confirmed would be taken for granted. Any thread.
  void disk_lost(shard::node_id peer);
  /// `peer` has no link and refuses connections. Its process may have ended, or
  /// a firewall may be in the way, so it keeps its sessions. Shared
  /// subscriptions avoid it until it is heard again. Any thread.
  /// @param elects  whether to replace it as a leader at once.
  void connection_refused(shard::node_id peer, bool elects = true);
  /// `peer` has said that it serves no clients any more. It is declared dead
  /// and replaced as a leader at once. Any thread.
  void process_ended(shard::node_id peer);
  /// `peer` has suspended its replicas, and is replaced as a leader at once.
  /// Any thread.
  void replicas_suspended(shard::node_id peer);
  /// See `lives::ended`. Any thread.
  void incarnations_ended(shard::node_life before);
  /// See `life_watch::lack_leader`. Any thread.
  void lack_leader(std::optional<lease::time_point> since);
  /// Sets the nodes that shared subscriptions avoid for their disks. Any
  /// thread.
  void set_faulty_disks(std::vector<std::uint32_t> nodes);

  /// Sets, by shard, the entry up to which all its standby learners have the
  /// log. Any thread.
  void set_learned(std::vector<shard::log_index> indexes);

  /// The zone and the site stay as they are. Any thread.
  void set_placement_options(const placement_options& options);
  /// Sets the storing members, without those that are leaving. Any thread.
  void set_voters(std::vector<shard::node_id> all);
  /// See `replica_options::contacts`. Any thread.
  void set_contacts(std::vector<shard::node_id> all);

  struct figures {
    std::vector<replica_figures> replicas; ///< by shard
    std::set<shard::node_id> members;      ///< of any of them
    std::set<shard::node_id> voters;       ///< likewise
    /// Last starts of nodes, as shard 0 knows them.
    std::map<std::uint32_t, std::uint64_t> starts;
    bool starts_are_current = false; ///< this node follows shard 0's leader
    /// `starts` comes from the feed, which does not say whether a node's next
    /// incarnation has begun. So each may be one too low.
    bool starts_may_lag = false;
    member_counters counters;
    /// The earliest `recovery_point` of the shards, as of the last tick.
    /// Nothing if one of them has none.
    std::optional<std::chrono::steady_clock::time_point> recovery_point{};
  };
  /// As of the last half second. Any thread.
  figures look() const;
  /// Has `to` lead that shard, if this node does. Any thread.
  void transfer(std::uint16_t shard, shard::node_id to);
  /// See `raft_engine::defer_elections`. Any thread.
  void defer_elections(bool defers);

private:
  friend class raft_replica;
  friend class shard_member;
  struct received {
    shard::node_id from;
    std::uint16_t channel;
    base::shared_bytes bytes;
    bool owed;
  };

  shard::node_id self() const noexcept { return engine_.self(); }
  /// Queues a peer message for the end of the turn.
  void send(shard::node_id to, std::uint16_t channel, links::lane lane,
            std::string bytes);
  /// Likewise, on the channel that suits its size.
  void send(shard::node_id to, std::uint16_t channel,
            std::span<const std::uint8_t> bytes);
  /// See `raft_callbacks::send_append`.
  void send_append(shard::node_id to, std::uint16_t channel,
                   std::span<const std::uint8_t> bytes, raft_message_class is);
  void release_appends();
  void send_letters();
  std::set<shard::node_id> other_storing_nodes() const;
  /// Null for all shards but shard 0, and without `node_timeout`.
  life_watch* watch_of(std::uint16_t shard) const noexcept;
  /// Calls `f(raft_replica&)` for each replica of this reactor.
  template <class F>
  void for_each_replica(F&& f) const;
  void lose_peer(shard::node_id peer, bool elects);
  void take_received();
  void hand_on(const received& x);
  /// The engine has something to do: in the next turn.
  void schedule();
  /// Something is under way that needs each tick in its time.
  void stir();
  void turn();
  void run_engine();
  void member_ended(std::uint16_t shard);
  void note_figures();
  void note_recovery_point();
  void note_starts(figures& to) const;
  bool is_silent(shard::node_life owner) const;
  void on_timer() override;
  void tick();
  void tick_before_letters();
  void look_for_ended_lives();
  void count_joined_shards();
  bool hears(shard::node_id leader) const;

  actors::reactor& on_;
  replica_options options_;
  post& out_;
  cluster::raft_engine engine_;
  std::vector<shard_member*> members_; ///< by shard; null: of another reactor
  std::vector<links::letter> leaving_; ///< at the end of the turn
  state_turns states_;                 ///< to be sent
  append_scheduler appends_;
  /// When `appends_` is looked at next, even if nothing else happens.
  std::chrono::steady_clock::time_point appends_due_{};
  tick_pace pace_;
  placement_watch placement_;
  site_watch sites_{on_.shared().records, engine_.self()};
  site_service site_planner_{on_, sites_};
  placement_service placer_{on_, placement_, sites_, site_planner_};
  std::vector<shard::log_index> learned_; ///< see `set_learned`
  rank_watch ranks_;
  std::atomic<std::size_t> joined_{0};
  std::atomic<std::size_t> complete_{0};
  member_counters counted_;
  std::chrono::steady_clock::time_point look_at_{}; ///< for `figures_`
  std::unique_ptr<life_watch> watch_;   ///< where shard 0 is; may be null
  std::vector<shard::node_life> ended_; ///< those before are over
  /// When something came from a node last.
  std::map<std::uint32_t, std::chrono::steady_clock::time_point> heard_;
  /// The nodes that have refused a connection since they were last heard.
  std::set<std::uint32_t> refusing_;
  /// Those of them that did so while this node reached a quorum.
  std::set<std::uint32_t> suspected_;
  std::vector<std::uint32_t> faulty_disks_;
  bool scheduled_ = false;
  bool ticks_ = false;

  mutable std::mutex mutex_;
  std::vector<received> received_; ///< guarded by mutex_
  figures figures_;                ///< likewise
};

} // namespace troupe::cluster::members
