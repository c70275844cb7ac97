#pragma once
// The whole nodes of a cluster, each on its machine.

#include "cluster/members/replicas.hpp"
#include "tests/cluster/members/cluster_shape.hpp"
#include "tests/cluster/raft/agreement.hpp"
#include "tests/simulator/cluster/fence.hpp"
#include "tests/simulator/cluster/network.hpp"
#include "tests/simulator/cluster/recovery_point_watch.hpp"
#include "tests/simulator/cluster/voter_watch.hpp"
#include "tests/simulator/machine.hpp"

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::simulator {

/// The cluster version of the last release, from which rolling upgrades start.
inline constexpr base::cluster_version released_version =
  base::oldest_cluster_version;

/// What is different from three equal nodes that keep to the rules.
struct nodes_shape {
  /// Wall clocks differ a little, and one clock is faster than the other.
  bool clocks_differ = true;
  /// Else each goes by its own wall clock, hours from the others, which breaks
  /// a rule.
  bool agree_on_time = true;
  bool settings_differ = true;
  /// Who was away for a while gets the state in place of entries, and may have
  /// a gap in its feed.
  bool short_logs = true;
  /// See `members::replica_options`. 0: nobody is given up, nor serves nobody.
  std::chrono::milliseconds node_timeout{10'000};
  /// Breaks a rule: entries count that are not committed.
  enum class early : std::uint8_t {
    none,
    leader,   ///< as soon as its own disk has them
    everybody ///< likewise
  } acts_early = early::none;
  /// Breaks a rule: a node relies on a write of its log before it is synced.
  enum class unsynced : std::uint8_t {
    none,
    reported, ///< the log store reports each group before it writes it
    replied,  ///< Raft replies to its peers before the sync
    applied,  ///< Raft's messages wait for the sync, but entries are applied
  } before_sync = unsynced::none;
  /// `acts_early` and `before_sync` apply to this many nodes, from node 0 on.
  std::uint32_t faulty_nodes = network::nodes_max;
  /// The cluster version until `nodes::finalize`. Only tests of upgrades set
  /// it.
  base::cluster_version version = base::newest_cluster_version;
  /// Without it, three nodes begin together and keep every shard.
  std::optional<test::cluster_shape> cluster{};
  /// Null: everything is allowed.
  std::shared_ptr<const actors::access_control> access{};
  /// Without it, only the clients can show that a recovery point was wrong.
  bool watches_recovery_points = true;
  /// See `machine_shape`.
  bool short_queues = false;
  bool hashes_topics = false;
  dead_letter_handler on_dead_letter{};
  static constexpr std::uint16_t usual_shards = 4;
  std::uint16_t shards = usual_shards;
};

/// How often the logs met the situations that the checks are about.
struct log_situations {
  /// Entries that a node applied and another node had proposed.
  std::uint64_t foreign = 0;
  /// Entries of a leader that gave way to those of a later leader.
  std::uint64_t replaced = 0;
  /// Releases of a stored session that a leader logged twice in its term.
  std::uint64_t repeated_releases = 0;
  /// Recovery points that were compared with a standby node's logs.
  std::uint64_t recovery_points = 0;
};

/// Sums of the nodes' counters over all their incarnations, by dotted name.
using counter_sums = std::map<std::string, std::uint64_t>;

/// Nodes are numbered from 0. As a machine, they do nothing by themselves.
class nodes final : private network_events {
public:
  /// Of a cluster without `nodes_shape::cluster`.
  static constexpr std::uint32_t count = 3;
  /// Of a cluster without `nodes_shape::shards`, for which stories are written.
  static constexpr std::uint16_t shards = nodes_shape::usual_shards;
  static constexpr std::uint16_t shards_max = 16;
  /// `placement_options::replace_after`, beyond the longest pause of a node.
  static constexpr std::chrono::seconds replace_after{25};

  nodes(random_source& random, const nodes_shape& shape);
  ~nodes();
  nodes(const nodes&) = delete;
  nodes& operator=(const nodes&) = delete;

  std::uint32_t size() const noexcept { return layout_.size(); }
  std::uint16_t shard_count() const noexcept { return shards_; }
  bool is_edge(std::uint32_t node) const { return layout_.is_edge(node + 1); }
  std::string zone_of(std::uint32_t node) const {
    return layout_.zone_of(node + 1);
  }
  std::string site_of(std::uint32_t node) const {
    return layout_.site_of(node + 1);
  }

  // ---- what an operator does -----------------------------------------------
  // Each call is repeated until it has taken effect.

  /// From now on, every node that starts offers the newest version.
  void upgrade() noexcept { is_upgraded_ = true; }
  void finalize() noexcept { target_version_ = base::newest_cluster_version; }
  /// Splits the only shard.
  void split(const shard::split_record& wanted);
  /// A node with outdated data gets an empty disk first.
  void join(std::uint32_t node) {
    auto& x = *members_[node];
    x.is_wanted = true;
    x.fenced.discards_data = x.fenced.is_outdated;
  }
  void leave(std::uint32_t node) { members_[node]->is_wanted = false; }
  /// The node stays a member, and never starts again.
  void abandon(std::uint32_t node) { members_[node]->is_abandoned = true; }
  bool is_abandoned(std::uint32_t node) const {
    return members_[node]->is_abandoned;
  }
  /// Gives a node that was removed and has stopped an empty disk.
  void wipe(std::uint32_t node);
  /// Refuses new clients until the node restarts, and sends its clients away.
  void drain(std::uint32_t node);

  /// Whether some node has seen the newest version become active.
  bool is_finalized() const noexcept {
    return active_version_ == base::newest_cluster_version;
  }
  /// Whether a running node knows of the split, and does not use its shards
  /// yet.
  bool is_splitting() const;
  /// Whether the node is to run. Spare, removed and abandoned nodes are not.
  bool belongs(std::uint32_t node) const;
  /// The storing nodes that are not abandoned and not asked to leave.
  std::vector<std::uint32_t> wanted_storing() const;
  /// The nodes that vote in the shard, in ascending order.
  std::vector<std::uint32_t> voters(std::uint16_t shard) const;
  /// Says what has to happen until the member list and the replicas are as the
  /// operator wants them. It is empty if they are.
  std::string unfinished_change() const;

  // ---- sites ---------------------------------------------------------------
  /// The newest record that some node has applied.
  const cluster::members::site_record& sites() const noexcept { return sites_; }
  /// The recovery point that a running node reports, as a value of `elapsed`.
  std::optional<std::chrono::milliseconds>
  recovery_point(std::uint32_t node) const;
  /// Promotes a node that is down, and makes the data of all others outdated.
  /// From then on, the checks of logs and voters apply to the new cluster.
  void promote(std::uint32_t node);
  /// Whether the node has data from before a promotion, and what it knows.
  const fence_state& fence_of(std::uint32_t node) const {
    return members_[node]->fenced;
  }

  // ---- lives ---------------------------------------------------------------
  void start(std::uint32_t node);
  /// Sockets are the caller's to close before.
  /// @param refuses  others learn at once that the process has ended.
  void crash(std::uint32_t node, bool refuses);
  /// Shuts the node down gracefully.
  void stop(std::uint32_t node);
  bool up(std::uint32_t node) const { return members_[node]->on->up(); }
  /// Its process is stopped, and goes on for others.
  void hold(std::uint32_t node, bool held);
  /// Holds the node as a paused virtual machine, whose steady clock stands
  /// still until it goes on.
  void freeze(std::uint32_t node);
  bool runs(std::uint32_t node) const {
    return up(node) && !members_[node]->held
           && !members_[node]->on->has_failed();
  }
  /// Whether every shard has committed the node's start and old data is raised,
  /// after which the real program opens its listeners.
  bool listens(std::uint32_t node) const { return members_[node]->listens; }
  /// The others have ended its life: it has to begin again.
  bool given_up(std::uint32_t node) const {
    return up(node) && members_[node]->given_up;
  }
  /// The others have ended its life, whether it knows that or not.
  bool is_declared_dead(std::uint32_t node) const;
  /// One database of the node does no work for `time`, or until a crash.
  void stall(std::uint32_t node, actors::node_storage::work which,
             std::chrono::milliseconds time);
  /// The thread of the node's links does no work for `time`.
  void stall_links(std::uint32_t node, std::chrono::milliseconds time);
  /// Ends all stalls, and takes back power failures that have not come yet.
  void end_stalls();
  /// This node's wall clock is wrong by `error`, and all others are right
  /// again.
  void set_wrong_clock(std::uint32_t node, std::chrono::milliseconds error);
  /// How often a node has started while no other one knew the cluster's time.
  std::size_t cold_starts() const noexcept { return cold_starts_; }
  /// While it is down, a file of it is damaged.
  void damage(std::uint32_t node);
  /// While it is down, it gets an empty disk. The others are told, and have to
  /// take it out before it starts.
  void replace_disk(std::uint32_t node);

  // ---- work ----------------------------------------------------------------
  machine& on(std::uint32_t node) { return *members_[node]->on; }
  network& between() noexcept { return network_; }
  /// As those of `machine`, with stalls and planted faults.
  bool turn(std::uint32_t node, std::size_t reactor);
  bool step(std::uint32_t node, actors::node_storage::work which);
  /// Everybody does what there is to do. @returns whether there was anything.
  bool work();
  /// Runs a call that blocks a thread of some node. While the call waits, it
  /// repeats `meanwhile`, and it times out when that returns false. Neither may
  /// start or end a node.
  void run_blocking(const std::function<void()>& call,
                    const std::function<bool()>& meanwhile);
  /// Lets time pass, but not beyond the next timer of any of them.
  void pass(std::chrono::milliseconds most);
  std::chrono::milliseconds elapsed() const noexcept { return elapsed_; }
  /// The node wants to lead the shard.
  void campaign(std::uint32_t node, std::uint16_t shard);
  /// The other nodes find that the node refuses connections, as behind a
  /// firewall. They replace it as a leader at once.
  void suspect(std::uint32_t node);
  /// Whoever leads the shard has the node do so.
  void hand_over(std::uint32_t node, std::uint16_t shard);
  bool leads(std::uint32_t node, std::uint16_t shard) const;
  /// A running node that leads the shard.
  std::optional<std::uint32_t> leader(std::uint16_t shard) const;

  // ---- what must be true ---------------------------------------------------
  /// Notes who leads.
  void watch();
  /// Whether nothing is outstanding on the nodes that are up.
  bool settled() const;
  /// Writes all that is applied on all nodes, which have to have the same.
  void compare();
  /// What was found wrong first; empty: nothing.
  const std::string& wrong() const noexcept { return wrong_; }
  const test::agreement_counters& counters() const noexcept {
    return agreed_.counters();
  }
  const log_situations& situations() const noexcept { return situations_; }
  const voter_changes& changes() const noexcept { return voters_.changes(); }
  counter_sums counted() const;
  /// One of those sums, cheap enough for every step.
  std::uint64_t feed_gaps() const;
  std::uint64_t order_waivers() const;
  std::uint64_t recalled() const;

private:
  using counter = std::atomic<std::uint64_t> actors::metrics::*;
  std::uint64_t sum_of(const std::string& dotted, counter which) const;

  struct member final : cluster::members::post {
    member(nodes& in, std::uint32_t which);
    void send(std::vector<cluster::links::letter>& letters) override;
    machine_shape shape();
    /// Null if the node has no replica of the shard.
    cluster::raft_log* raft(std::uint16_t shard) const;
    bool has_replica(std::uint16_t shard) const;
    /// Whether it is up, and has all shards of the cluster.
    bool has_all_shards() const;
    /// Whether it is up, and belongs to the newest cluster.
    bool is_current() const { return on->up() && !fenced.is_outdated; }
    void add_counters(counter_sums& sums) const;
    std::uint64_t feed_gaps() const;
    void configure(actors::node_options& made);
    void let_pass(std::chrono::milliseconds time);
    std::unique_ptr<shard::replicated_log> make_log(actors::log_parts&& parts);
    /// Forgets what only the process had.
    void process_ended();
    bool has_fault(nodes_shape::unsynced fault) const;
    bool stalls(actors::node_storage::work which) const;
    /// Tells Raft that the log is synced, whatever the disk has.
    void report_unsynced_writes();
    void count_situations(std::uint16_t shard, shard::log_index index,
                          const shard::log_entry& entry,
                          const cluster::raft_log& log);

    /// A term, and an index or the number of a proposal.
    using position = std::pair<std::uint64_t, std::uint64_t>;

    nodes& all;
    std::uint32_t number;
    std::uint64_t starts = 0;
    shard::node_life life{};
    /// After the node, whose logs are in them.
    test::replicas_by_reactor replicas;
    bool is_wanted = false; ///< as a storing member
    bool is_listed = false; ///< likewise, in the newest member list
    bool is_abandoned = false;
    fence_state fenced;
    std::unique_ptr<fence> gate; ///< of the process; null without sites
    /// By shard, the last entry that this process was told is committed.
    std::array<shard::log_index, shards_max> committed{};
    std::chrono::milliseconds wall_ahead{0};
    /// The cluster's time as this process has it, less `machine::elapsed`.
    std::optional<std::int64_t> time_offset_ms;
    std::chrono::milliseconds links_stalled_until{0};
    std::int64_t fast = 0; ///< its clock: microseconds in a second
    std::int64_t left = 0; ///< nanoseconds that its clock has yet to show
    bool held = false;
    bool listens = false;
    bool given_up = false;
    /// The power is off, and the node only runs to free its memory. Its writes
    /// seem to succeed, so the entries that it commits now do not count.
    bool crashing = false;
    std::map<actors::node_storage::work, std::chrono::milliseconds>
      stalled_until;
    /// With `unsynced::applied`, the messages that wait for the next sync.
    std::vector<cluster::links::letter> unsent;
    std::array<position, shards_max>
      reported{}; ///< by `report_unsynced_writes`
    /// The last proposal of its own that it has committed as the leader.
    std::array<position, shards_max> own_committed{};
    std::unique_ptr<machine> on;
  };

  /// Runs node 0 alone, and makes its data the beginning of the cluster.
  void found();
  /// The time of a running node, or else the one that the wall clocks of the
  /// storing nodes decide.
  std::int64_t cluster_time(const shard::clock_at_start& own);
  /// Does what the server and the operator do once in a while.
  void maintain();
  void change_member_list(actors::shared_state& leader);
  void watch_metadata(const actors::shared_state& node);
  void watch_voters(std::uint16_t shard);
  void watch_sites();
  void check_recovery_point(std::uint32_t node);
  void found_wrong(const std::string& what);

  void on_letter(std::uint32_t at, std::uint32_t from, std::uint16_t channel,
                 cluster::links::bytes_view bytes) override;
  void on_link_up(std::uint32_t at, std::uint32_t peer,
                  const cluster::links::hello& theirs) override;
  void on_recovery(std::uint32_t at, const cluster::links::hello& own,
                   const cluster::links::hello& theirs) override;
  void on_process_ended(std::uint32_t at, std::uint32_t peer) override;

  random_source& random_;
  nodes_shape shape_;
  test::cluster_shape layout_;
  std::uint16_t shards_ = shape_.shards; ///< until some node has seen the cut
  std::optional<shard::split_record> split_;
  bool is_upgraded_ = false;
  base::cluster_version target_version_;
  base::cluster_version active_version_ = base::first_cluster_version;
  std::uint64_t list_revision_ = 0; ///< of the newest member list seen
  cluster::members::site_record sites_;
  std::uint64_t sites_revision_ = 0;
  recovery_point_watch commits_{shards_max};
  std::chrono::milliseconds maintain_at_{0};
  counter_sums counted_;         ///< by processes that have ended
  std::uint64_t ended_gaps_ = 0; ///< of `feed_gaps`, by those processes
  voter_watch voters_{shards_max};
  std::size_t kept_bytes_; ///< of logs
  std::chrono::milliseconds elapsed_{0};
  const std::function<bool()>* meanwhile_ = nullptr; ///< see `run_blocking`
  std::size_t cold_starts_ = 0;
  std::string wrong_;
  test::agreement agreed_;
  log_situations situations_;
  /// By shard and index, the term of entries that were seen uncommitted.
  std::array<std::map<shard::log_index, std::uint64_t>, shards_max>
    uncommitted_;
  network network_;
  std::vector<std::unique_ptr<member>> members_;
};

} // namespace troupe::simulator
