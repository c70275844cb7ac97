#pragma once
// A node's part in a cluster.

#include "actors/options/node_options.hpp"
#include "cluster/members/auto_join.hpp"
#include "cluster/members/clock_sync.hpp"
#include "cluster/members/disk_guard.hpp"
#include "cluster/members/leader_balancer.hpp"
#include "cluster/members/leader_reach.hpp"
#include "cluster/members/member_options.hpp"
#include "cluster/members/own_address.hpp"
#include "cluster/members/peer_gate.hpp"
#include "cluster/members/promotion.hpp"
#include "cluster/members/reachability_watch.hpp"
#include "cluster/members/slow_node_watch.hpp"
#include "cluster/members/standby_state.hpp"
#include "cluster/members/status_exchange.hpp"
#include "cluster/members/ticket_exchange.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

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
  /// When the node runs: waits until it votes in each shard that is placed on
  /// it, apart from moves, and if `all` until all others do, too. An edge node
  /// enters itself in the member list instead.
  /// @param awaits_refill  false: it waits only briefly for a snapshot, because
  ///                       the leaders can serve its clients.
  void wait_for_place(bool all, bool awaits_refill);
  /// Whether the node votes in each of those shards. Any thread.
  bool has_place() const { return options_.own.is_edge || has_joined(false); }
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
  /// See `links::hub::set_settings`.
  void set_handshake(std::string list) { hub_->set_settings(std::move(list)); }
  /// See `cluster_view::superseded_by`. It may be called during the start.
  std::string superseded_by() const { return gate_.recovery().superseded_by(); }
  /// For `check_promotion`. It may be called during the start.
  promotion_facts facts_for_promotion() const;
  /// The storing nodes that count for majorities; 0: not known yet.
  std::uint32_t voters() const;
  /// The storing members outside of a standby site.
  std::size_t active_members() const { return roster_.active_voters().size(); }
  site_record sites() const { return roster_.sites(); }
  /// Explains why the start waits for the cluster's time although a majority is
  /// present. Otherwise it is empty.
  std::string clock_disagreement() const;
  /// How far the cluster's time is behind the clocks of a majority, as after
  /// the correction of the clock that founded it. Nothing if no majority
  /// agrees.
  std::optional<std::chrono::milliseconds> clock_lag() const;
  /// Whether the cluster's time is known, perhaps from a node that has started.
  bool has_time() const { return clock_.is_known(); }
  /// The cluster's time since 1970, which is behind by `clock_lag`.
  std::int64_t now_ms() const { return clock_.now_ms(); }
  /// Who is in the cluster now.
  std::vector<known_node> nodes() const { return roster_.nodes(); }
  bool is_edge(links::node_id node) const { return roster_.is_edge(node); }
  /// For `member_options::saved_list`. Nothing while the node has a replica of
  /// shard 0, which has the list too, unless the cluster has sites: a node must
  /// recognize a promotion before it has loaded its shards.
  member_list_copy list_to_save() const;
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
  /// Sets the replicas of each shard, 0 for all, and waits for the commit.
  base::result<void> set_replicas(std::uint32_t count);
  /// Takes the settings that a reload has put in force.
  void set_placement_options(const placement_options& options);
  /// See `peer_gate::required_version`.
  base::cluster_version required_version() const {
    return gate_.required_version();
  }
  /// The data directory has been raised to this version.
  void set_data_version(base::cluster_version version) noexcept {
    gate_.set_data_version(version);
  }
  /// See `peer_gate::has_old_data`.
  bool has_old_data() const { return gate_.has_old_data(); }
  /// Whether this node's site is not the active one. Any thread, at any time.
  bool is_standby() const noexcept { return sites_.is_standby(); }
  /// What a promotion of this node would keep. Any thread, at any time.
  std::optional<copy_position> position() const { return sites_.position(); }
  /// Whether the copy from before the site's promotion may still be needed.
  bool keeps_copy() const noexcept { return sites_.keeps_copy(); }
  /// This node is about to restart for its promotion. It and the active nodes
  /// of its site stop acknowledging, because that would be lost. Any thread.
  void announce_promotion() noexcept { is_promoting_ = true; }
  /// Begins a switchover, and waits for the commit of its first phase.
  base::result<void> switch_site(std::string_view target,
                                 std::chrono::milliseconds lag_max);
  /// Cancels the switchover, and waits for the commit of that.
  base::result<void> cancel_site_switch();
  /// For questions to other nodes.
  questions& asked() noexcept { return questions_; }

private:
  // On the hub's thread.
  std::optional<links::ending> admit(const links::hello& own,
                                     const links::hello& theirs) override {
    copies_.heard(theirs.node, theirs.copy_entries);
    if (options_.auto_joins && roster_.refusal(own, theirs))
      newcomers_.refused(theirs);
    return gate_.admit(own, theirs);
  }
  void on_recovery(const links::hello& own,
                   const links::hello& theirs) override {
    copies_.heard(theirs.node, theirs.copy_entries);
    gate_.on_recovery(own, theirs);
  }
  void on_up(links::lane x, const links::hello& theirs) override;
  void on_down(links::node_id peer, links::lane x,
               const links::ending& why) override;
  void on_unreachable(links::node_id peer, links::lane x,
                      const links::ending& why) override;
  bool on_message(links::node_id peer, links::lane x, std::uint16_t channel,
                  const base::shared_bytes& bytes) override;
  void on_full(links::node_id peer, bool full) override;
  void log(links::severity how, std::string_view line) override;

  // On reactors.
  void send(std::vector<links::letter>& all) override;
  void taken(links::node_id peer, std::size_t bytes) override;

  std::unique_ptr<shard::replicated_log> make_log(actors::log_parts&& parts);
  /// On the reactor of shard 0: the list of nodes is new.
  void take_nodes(const shard::shared_record* now);
  /// Dials the nodes of this list, unless a newer one is known. Any thread.
  /// @returns false if the list cannot be read.
  bool adopt_list(const member_list_copy& copy);
  /// Dials the nodes at their latest addresses in the DNS. Not for a reactor.
  void follow_discovery();
  /// Corrects this storing node's address in the member list.
  void keep_own_address();
  bool has_joined(bool all) const;
  /// Adds this edge node to the member list, and waits for the commit.
  void enter_as_edge();
  /// Ends this edge node if an operator has removed it from the member list.
  void leave_if_removed();
  /// Lets the roster maintain the list of nodes, if this node leads shard 0.
  void keep_nodes();
  /// Stops the acknowledgements if `promoted` is in this active node's site.
  void yield_to_promotion(links::node_id promoted);
  /// Sends this node's status to all nodes, including itself.
  void broadcast_report(std::string settings);
  /// Starts the leadership transfers that the balancer plans.
  void balance_leaders();
  /// Transfers each shard that this node leads to a candidate that votes in it.
  /// It runs on the thread of `reachability_`.
  void yield_leadership(const std::vector<links::node_id>& candidates);
  /// Takes a peer message that belongs to no shard.
  /// @returns false if the message belongs to a shard.
  /// @throws shard::record_error  if the message is malformed.
  bool take_node_message(links::node_id from, letter_kind kind,
                         links::bytes_view bytes);
  void take_relayed(links::node_id from, const relayed_message& message);
  /// @returns the time of all nodes, which a majority has to be there for if
  ///          none of them runs.
  std::int64_t agree_on_time(shard::clock_at_start own);
  /// Ends the process if the others have good reason to refuse it.
  void heed(links::node_id peer, const links::ending& why);
  bool is_superseded() const { return gate_.recovery().is_superseded(); }

  member_options options_;
  std::unique_ptr<links::hub> hub_;
  node_roster roster_;
  standby_state sites_{options_, roster_};
  copy_watch copies_;
  auto_join newcomers_;
  std::atomic<bool> is_promoting_{false};
  std::mutex list_mutex_; ///< keeps the calls of `adopt_list` in order
  std::optional<placement_options> reloaded_placement_; ///< guarded by it
  clock_sync clock_;
  replica_set shards_;
  peer_gate gate_;
  edge_relay relay_;
  questions questions_;
  status_exchange status_;
  leader_balancer balancer_;      ///< used by `look_around` alone
  bool defers_elections_ = false; ///< as the balancer last planned
  bool has_entered_ = false;      ///< see `enter_as_edge`
  leader_reach reach_;            ///< used by `look_around` alone
  own_address address_;           ///< used by `look_around` alone
  const std::chrono::steady_clock::time_point follows_dns_until_ =
    std::chrono::steady_clock::now() + std::chrono::minutes{5};
  disk_guard disk_;
  slow_node_watch slow_nodes_;
  ticket_exchange tickets_{options_.own.node, *net::ticket_keys::of_process(),
                           *this};
  reachability_watch reachability_{options_.own.node, options_.node_timeout};
  /// The node that `yield_leadership` has last logged as the new leader.
  links::node_id yielded_to_ = links::node_id::none;
};

} // namespace troupe::cluster::members
