#pragma once
// Decides which peers may connect, and tells those that must stop serving.

#include "cluster/members/member_options.hpp"
#include "cluster/members/node_roster.hpp"
#include "cluster/members/recovery_watch.hpp"
#include "cluster/members/replica_set.hpp"
#include "cluster/members/start_gate.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <map>
#include <optional>
#include <string>

namespace troupe::cluster::members {

/// Knows which process is at the other end of each link. On the links' thread,
/// unless said otherwise.
class peer_gate {
public:
  struct peer {
    std::array<bool, links::lanes> up{};
    /// Of the process that connected last. `alone`: it had no data.
    shard::node_life life = shard::node_life::alone;
    bool is_edge = false;
    std::chrono::steady_clock::time_point changed_at; ///< of `any_up`
    bool any_up() const noexcept { return up != decltype(up){}; }
  };

  /// All arguments outlive it.
  peer_gate(const member_options& options, const node_roster& roster,
            const replica_set& shards, post& transport);

  /// See `links::hub_events`.
  std::optional<links::ending> admit(const links::hello& own,
                                     const links::hello& theirs);
  void on_recovery(const links::hello& own, const links::hello& theirs);
  /// Also tells the peer if it is dead or superseded.
  void link_up(links::lane x, const links::hello& theirs);
  void link_down(links::node_id node, links::lane x);
  const peer& peer_of(links::node_id node) { return peers_[node]; }
  /// Whether the links to enough storing nodes to win an election have
  /// outlasted those to `lost`. An isolated node loses and regains its links
  /// one by one.
  bool has_kept_majority(links::node_id lost) const;
  /// @throws shard::record_error  if the message is malformed.
  void take_notice(links::bytes_view bytes);
  /// Stops serving for good, and tells the other nodes of the old cluster.
  void supersede(const std::string& by);

  // On any thread:
  const recovery_watch& recovery() const noexcept { return recovery_; }
  /// The cluster version that peers must support: that of the data directory,
  /// or the target in the cluster metadata if it is higher.
  base::cluster_version required_version() const;
  void set_data_version(base::cluster_version version) noexcept {
    data_version_.store(version);
  }
  /// Whether this node has started with data from before the oldest version,
  /// and has not seen that version become active yet.
  bool has_old_data() const;

private:
  start_gate::knowledge knowledge_of(const links::hello& theirs) const;
  std::optional<links::ending> check_edge(const links::hello& own,
                                          const links::hello& theirs,
                                          bool is_current) const;
  void send_notice(links::node_id node);

  const member_options& options_;
  const node_roster& roster_;
  const replica_set& shards_;
  post& transport_;
  start_gate starts_;
  recovery_watch recovery_;
  std::atomic<base::cluster_version> data_version_;
  std::map<links::node_id, peer> peers_;
  bool rejoins_ = false; ///< `on_site_promoted` has been called
};

} // namespace troupe::cluster::members
