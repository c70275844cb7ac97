#pragma once
// A node's part in a cluster.

#include "actors/options.hpp"
#include "cluster/links/hub.hpp"
#include "cluster/members/clock_sync.hpp"
#include "cluster/members/disk_guard.hpp"
#include "cluster/members/leader_balancer.hpp"
#include "cluster/members/node_roster.hpp"
#include "cluster/members/questions.hpp"
#include "cluster/members/reachability_watch.hpp"
#include "cluster/members/recovery_watch.hpp"
#include "cluster/members/replicas.hpp"
#include "cluster/members/reports.hpp"
#include "cluster/members/start_gate.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

struct member_options {
  /// Cluster, node, names, and how often the node has started: on the disk
  /// already, so that no two processes say the same.
  links::hello own;
  std::string bind; ///< `ADDRESS:PORT`
  links::certificate_files certificates;
  /// The cluster begins with them; later its own list counts, and these are
  /// whom a start asks first. This one included.
  std::vector<known_node> nodes;
  /// So many counted when this node ran last: a majority of them has to agree
  /// on the time if none of them runs.
  std::size_t voters = 1;
  std::chrono::milliseconds election_timeout{1'000};
  std::string version; ///< of this program, for the others
  /// Answers what other nodes ask, on any thread; must not wait.
  questions::answerer answer;
  std::chrono::milliseconds node_timeout{10'000};     ///< see `replica_options`
  std::chrono::milliseconds slow_disk_threshold{200}; ///< 0: no disk is slow
  std::function<void(links::severity how, std::string_view line)> log;
  /// Called on any thread when this process must not go on: says why, and what
  /// to do. Does not return.
  std::function<void(std::string_view what)> on_failure;
  /// Called instead of `on_failure`, if it is set, when the node learns that it
  /// was removed from the cluster.
  std::function<void(std::string_view why)> on_removed;
  /// The node that told an earlier start of a recovery; see `on_superseded`.
  std::string superseded_by{};
  /// Called once on the links' thread when the node `by` reports that a
  /// recovery has replaced this cluster. This node has stopped serving by then.
  std::function<void(const std::string& by)> on_superseded{};
  /// The cluster version that the data directory requires.
  base::cluster_version data_version = base::oldest_cluster_version;
};

/// Has the links with the other nodes, and the replicas of the shards here.
/// Outlives the node that it makes logs for.
class member final : private links::hub_events, private post {
public:
  /// Listens; nobody is answered before `join`. Threads of the Raft core begin
  /// here, with the signal mask of the caller.
  /// @throws links::listen_error, net::tls_error, std::runtime_error  saying
  ///         what to do.
  explicit member(member_options options);
  ~member() override; ///< after the node
  member(const member&) = delete;
  member& operator=(const member&) = delete;

  /// Makes the node that starts with `options` a part of the cluster.
  void join(actors::node_options& options);
  /// When the node runs: waits until it is a voter in each shard, so that it
  /// counts for majorities, and if `all` until all others are, too.
  void wait_for_place(bool all);
  /// When the node has stopped, which takes the other nodes.
  void stop();

  /// See `links::hub`.
  void reload_certificates(const links::certificate_files& files) {
    hub_->reload_certificates(files);
  }

  // On any thread, from the start of the node to `stop`.

  /// To be called once a second: tells the others how it is here, and gives the
  /// lead of a shard away if this node has too many.
  /// @param settings  see `node_report`.
  void look_around(std::string settings);
  /// Exchanges reports until this node sees a leader for every shard, for a
  /// second at most, so that its first status is not an outdated one.
  void await_reports(const std::string& settings);
  cluster_view view() const;
  /// Likewise, and from `join` on: the links alone.
  std::vector<links::peer_status> link_status() const { return hub_->status(); }
  /// See `cluster_view::superseded_by`. It may be called during the start.
  std::string superseded_by() const { return recovery_.superseded_by(); }
  /// Nodes that count for majorities in any shard, or are about to; 0: not
  /// known yet.
  std::uint32_t voters() const;
  /// Who is in the cluster now.
  std::vector<known_node> nodes() const { return roster_.nodes(); }
  /// With those that leave or were removed; empty: not known yet.
  node_list list() const { return roster_.list(); }
  /// Changes the list of nodes, and waits until that is committed. Not for a
  /// reactor.
  /// @param f  gets the list, perhaps several times.
  /// @throws what `f` does; std::runtime_error  no majority has agreed.
  void change_nodes(const std::function<void(node_list&)>& f) {
    roster_.change(f);
  }
  /// A node leads no shard from now on until it starts again, or `leads`.
  /// Likewise.
  void let_lead(const known_node& x, bool leads);
  /// The cluster version that peers must support: that of the data directory,
  /// or the target in the cluster metadata if it is higher.
  base::cluster_version required_version() const;
  /// The data directory has been raised to this version.
  void set_data_version(base::cluster_version version) {
    data_version_.store(version);
  }
  /// For questions to other nodes.
  questions& asked() noexcept { return questions_; }

private:
  // On the hub's thread.
  std::optional<links::ending> admit(const links::hello& own,
                                     const links::hello& theirs) override;
  void on_recovery(const links::hello& own,
                   const links::hello& theirs) override;
  void on_up(links::lane x, const links::hello& theirs) override;
  void on_down(links::node_id peer, links::lane x,
               const links::ending& why) override;
  void on_unreachable(links::node_id peer, links::lane x,
                      const links::ending& why) override;
  bool on_message(links::node_id peer, links::lane x, std::uint16_t channel,
                  links::bytes_view bytes) override;
  void on_full(links::node_id peer, bool full) override;
  void log(links::severity how, std::string_view line) override;

  // On reactors.
  void send(std::vector<links::letter>& all) override;
  void taken(links::node_id peer, std::size_t bytes) override;

  std::unique_ptr<shard::replicated_log> make_log(actors::log_parts&& parts);
  /// On the reactor of shard 0: the list of nodes is new.
  void take_nodes(const shard::shared_record* now);
  /// Lets the roster maintain the list of nodes, if this node leads shard 0.
  void keep_nodes();
  /// Sends this node's status to all nodes, including itself.
  void broadcast_report(std::string settings);
  /// Starts the leadership transfers that the balancer plans.
  void balance_leaders();
  /// Sends a message to all other nodes, on any thread.
  void broadcast(letter_kind kind, const std::string& bytes);
  /// Transfers all shards that this node leads to one of the candidates. It
  /// runs on the thread of `reachability_`.
  void yield_leadership(const std::vector<links::node_id>& candidates);
  /// Takes a peer message that belongs to no shard.
  /// @returns false if the message belongs to a shard.
  /// @throws shard::record_error  if the message is malformed.
  bool take_node_message(links::node_id from, letter_kind kind,
                         links::bytes_view bytes);
  /// Tells a connected peer if it is dead or superseded.
  void send_notice(links::node_id peer);
  void take_notice(links::bytes_view bytes);
  /// Stops serving for good, and tells the other nodes of the old cluster.
  void supersede(const std::string& by);
  /// Whether this node has links to enough voters to win an election.
  bool reaches_majority() const;
  /// Of this node, from all its reactors.
  replicas::figures figures() const;
  void count_refusal(links::node_id peer, const links::ending& why);
  /// @returns the time of all nodes, which a majority has to be there for if
  ///          none of them runs.
  std::int64_t agree_on_time(const shard::clock_at_start& own);
  /// Ends the process if the others have good reason to refuse it.
  void heed(const links::ending& why) const;

  member_options options_;
  std::unique_ptr<links::hub> hub_;
  node_roster roster_;
  clock_sync clock_;
  start_gate starts_; ///< used on the hub's thread
  /// All logs are there: letters for shards find them.
  std::atomic<bool> has_logs_{false};
  struct peer_links {
    std::array<bool, links::lanes> up{};
    /// Of the process that connected last. `alone`: it had no data.
    shard::node_life life = shard::node_life::alone;
    bool any_up() const noexcept { return up != decltype(up){}; }
  };
  std::map<links::node_id, peer_links> peers_; ///< hub's thread
  recovery_watch recovery_{options_.superseded_by};
  std::atomic<base::cluster_version> data_version_{options_.data_version};
  std::size_t shards_ = 0;
  std::size_t logs_ = 0; ///< that were made
  /// By reactor and by shard; complete when `has_logs_` is set.
  std::vector<std::unique_ptr<replicas>> replicas_;
  std::vector<replicas*> of_shard_;
  actors::shared_state* node_ = nullptr; ///< when it has all logs
  leader_balancer balancer_;             ///< used by `look_around` alone
  bool defers_elections_ = false;        ///< as the balancer last planned
  disk_guard disk_;
  questions questions_;
  const std::int64_t started_ms_;
  reachability_watch reachability_{options_.own.node, options_.node_timeout};
  /// The node that `yield_leadership` has last logged as the new leader.
  links::node_id yielded_to_ = links::node_id::none;

  mutable std::mutex view_mutex_; ///< of what follows
  reports reports_;
  std::map<links::node_id, std::uint64_t> refusals_;
};

} // namespace troupe::cluster::members
