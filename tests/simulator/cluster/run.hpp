#pragma once
// One run: the nodes of a cluster, clients on all of them, and what happens to
// them.

#include "tests/simulator/cluster/fleet.hpp"
#include "tests/simulator/cluster/nodes.hpp"
#include "tests/simulator/crowd.hpp"

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::simulator {

struct cluster_options {
  std::uint32_t seed = 0;
  std::size_t events = 2'000;
  /// Between two quiet phases there are one to four times this many events.
  std::uint32_t quiet_after = 100;
  std::size_t lines = 150; ///< of the report
  bool crashes = true;
  bool breaks_links = true;
  bool moves_leaders = true;
  bool loses_minorities = true; ///< now and then a node stays broken
  /// Databases stall, and the power fails: within a sync, or on several nodes.
  bool disk_faults = false;
  /// Files are damaged, and their nodes repair themselves.
  bool damages_disks = false;
  /// Nodes and single threads stall for a millisecond to a minute and more,
  /// while the clients go on. One in this many events is a stall; 0: none is.
  std::uint32_t stall_every = 0;
  /// Nodes get thin lines, and are paused while their steady clocks stand
  /// still.
  bool impairs_nodes = false;
  /// All nodes restart together, and one wall clock is wrong by hours.
  bool cold_starts = false;
  /// The nodes have an ACL, and the rights of clients change when they move.
  bool has_acl = false;
  /// Nodes restart gracefully, and leaders hand their shards over.
  bool maintenance = false;
  /// Adds the clients of `crowd_shape::transient`, and lets clients and nodes
  /// do several times as much between two faults.
  bool is_busy = false;
  /// Nodes join, leave and are drained, and the cluster is upgraded.
  bool changes_cluster = false;
  /// Otherwise a storing node that stays broken never returns, if three are
  /// left without it.
  bool heals = true;
  /// Registered devices use shadows and jobs.
  bool has_devices = false;
  /// Adds `backends`, which also work a shift before the run becomes quiet.
  bool has_backends = false;
  /// Adds `bad_lines`, which may work such a shift too.
  bool has_bad_lines = false;
  /// The sites of `nodes_shape::cluster` are switched, and their link fails.
  bool switches_sites = false;
  /// In the end, the active site is lost and a standby node is promoted.
  bool ends_in_disaster = false;
  /// The only shard is split at some event, and faults follow at once.
  bool splits = false;
  std::size_t roamers = 8;
  nodes_shape nodes{};
};

/// What came of a run. Equal options give equal results.
struct cluster_result {
  std::vector<std::string> violations; ///< empty: all is well
  std::size_t events = 0;              ///< carried out
  std::uint64_t hash = 0;              ///< of all that happened
  std::size_t crashes = 0;
  std::size_t stops = 0;      ///< graceful ones
  std::size_t stalls = 0;     ///< of a node or one of its threads
  std::size_t minorities = 0; ///< that stayed broken while others served
  std::size_t zones_lost = 0; ///< of those minorities
  std::size_t abandoned = 0;  ///< likewise, the nodes that never returned
  std::size_t joins = 0;
  std::size_t removals = 0;
  std::size_t drains = 0;
  std::size_t finalizations = 0;
  std::size_t switchovers = 0; ///< that have changed the active site
  std::size_t promotions = 0;
  std::size_t splits = 0;
  std::size_t kills_in_split = 0;
  std::size_t repairs = 0;
  std::size_t publications = 0;
  std::size_t deliveries = 0;
  std::uint64_t letters = 0;
  std::uint64_t connections = 0; ///< of links
  std::chrono::milliseconds elapsed{0};
  test::agreement_counters replicas;
  log_situations situations;
  voter_changes voters;
  judged_counts judged;
  counter_sums counted;
  std::string report; ///< seed, event, violations and what happened last

  cluster_result& operator+=(const cluster_result& x);
};

/// Ends at the first event after which something is not as it has to be.
cluster_result simulate(const cluster_options& options);

/// Draws all choices of a run from its seed.
class cluster_run : private draws {
public:
  explicit cluster_run(const cluster_options& options);
  cluster_result run();

private:
  void note(std::string text);
  /// From now until the run is quiet, nodes may close connections.
  void note_fault(std::string text);
  crowd::new_connection attach(const client& x);

  // ---- events --------------------------------------------------------------
  void begin();
  void event();
  void work_some();
  void work_busily();
  void something_rare();
  void trouble_links();
  void trouble_disks();
  void damage_a_disk();
  void impair_node();
  /// Stalls a node or one of its threads. @returns for how long.
  milliseconds stall();
  /// Lets time pass while the clients act, and further faults may happen.
  void live_through(milliseconds time);
  void restart_all();
  void maintain();
  void change_cluster();
  void upgrade();
  void split();
  /// Sends its clients away, and stops it. @returns false if it has failed
  /// first.
  bool drain(std::uint32_t node);
  /// Shuts the node down gracefully.
  void stop(std::uint32_t node);
  void start(std::uint32_t node);
  void cut_clients(std::uint32_t node, std::uint32_t percent_reading);
  void kill(std::uint32_t node);
  /// Kills the node, which may start again at once.
  void crash(std::uint32_t node);
  void restart_after_crash(std::uint32_t node);
  void pause(std::uint32_t node, milliseconds time);
  /// Those whose pause is over go on; those without power restart.
  void wake();
  /// Starts the nodes that have joined, and ends those that were removed.
  void follow_member_list();

  // ---- sites ---------------------------------------------------------------
  void trouble_sites();
  /// Begins a switchover, and lets faults happen while it goes on.
  void switch_sites();
  /// Sends the clients of the old site away when a switchover has ended.
  void follow_sites();
  void end_in_disaster();

  // ---- until nothing happens any more --------------------------------------
  /// @returns whether a node or a client had something to do.
  bool work_once();
  void settle();
  void advance(std::chrono::milliseconds time);
  /// Links and disks work again, and no node is paused.
  void heal();
  /// Waits until all moves, joins and removals are complete.
  void finish_changes();
  /// All faults end, and everything that is due comes.
  void quiet();
  /// Whether a running node has a trial; see `machine::has_trial`.
  bool has_trial();
  /// The backends and the devices on bad lines work their shifts.
  void work_shifts();
  /// One node or zone stays broken, and the others have to serve.
  void lose_minority();
  std::vector<std::uint32_t> draw_minority();
  void break_for_good(std::uint32_t node, bool may_damage);
  void cut_off(std::uint32_t node);
  /// Clients learn that their connections have ended, before their Wills come.
  void notice_ends();
  void look();

  cluster_options options_;
  random_source random_;
  history seen_;
  trace notes_;
  nodes nodes_;
  crowd crowd_;
  std::optional<fleet> fleet_;
  std::map<const client*, std::uint32_t> at_; ///< the node it has dialed last
  std::set<std::uint32_t> lost_;              ///< no client goes there
  std::set<std::uint32_t>
    members_; ///< the nodes that belonged at the last look
  bool is_upgraded_ = false;
  cluster::members::site_record sites_;   ///< as of the last look
  std::optional<std::uint32_t> damaged_;  ///< to get another disk
  std::optional<std::uint32_t> repaired_; ///< since the last quiet phase
  /// Until when each node is paused.
  std::array<std::optional<milliseconds>, network::nodes_max> paused_;
  cluster_result result_;
};

} // namespace troupe::simulator
