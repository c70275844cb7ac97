#pragma once
// Sends this node's reports, and makes a view of the cluster from the others'.

#include "cluster/members/edge_relay.hpp"
#include "cluster/members/member_options.hpp"
#include "cluster/members/node_roster.hpp"
#include "cluster/members/reports.hpp"

#include <chrono>
#include <cstdint>
#include <ctime>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// A storing node reports to all nodes, and an edge node only to storing ones.
/// An edge node counts another one as up while a storing node hears it.
/// Thread-safe.
class status_exchange {
public:
  /// All arguments outlive it.
  status_exchange(const member_options& options, const node_roster& roster,
                  post& transport, edge_relay& relay, questions& asked);

  /// Completes the report with this node's version, times and peers, and sends
  /// it to the other nodes and to itself.
  void publish(node_report own);
  /// Sends a message that the next one makes up for, if it is dropped.
  void broadcast(letter_kind kind, const std::string& bytes, bool to_edges);

  /// @param is_edge  the sender is an edge node.
  void take(links::node_id from, bool is_edge, node_report&& report);
  /// The bulk channel to a peer has come up or gone down.
  void link_changed(links::node_id peer, bool is_edge, bool is_up);
  /// The peer's process has ended, or there is no way to it.
  void forget(links::node_id peer);
  /// Counts `why` if it is a refusal.
  void count_refusal(links::node_id peer, const links::ending& why);

  /// Fills in `here`, `nodes` and `shards`.
  void describe(cluster_view& view,
                const std::vector<links::peer_status>& links_now) const;

private:
  /// Returns the CPU use of this process. The caller holds `mutex_`.
  std::uint32_t measure_cpu();
  /// On an edge node: the storing node `via` hears these nodes.
  void follow_routes(links::node_id via,
                     const std::vector<links::node_id>& hears);
  /// Whether this is the first storing node that the report names as heard.
  bool is_first_heard(const node_report& report) const;

  const member_options& options_;
  const node_roster& roster_;
  post& transport_;
  edge_relay& relay_;
  questions& questions_;
  const std::int64_t started_ms_;

  mutable std::mutex mutex_; ///< guards the members below
  reports reports_;
  std::map<links::node_id, std::uint64_t> refusals_;
  std::chrono::steady_clock::time_point cpu_measured_at_ =
    std::chrono::steady_clock::now();
  std::clock_t cpu_time_ = std::clock();
  std::uint32_t cpu_percent_ = 0;
};

} // namespace troupe::cluster::members
