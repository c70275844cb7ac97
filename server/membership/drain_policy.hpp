#pragma once
// The decisions about a drain or rebalance that concern the whole cluster.

#include "base/result.hpp"
#include "cluster/members/cluster_view.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

/// What a node replies when it is asked before a drain or rebalance.
struct node_load {
  enum class presence : std::uint8_t {
    serving,
    silent, ///< It did not answer, and it may be draining.
    absent, ///< It is stopping, cannot serve, or was declared dead.
  };
  std::string name;
  std::uint64_t clients = 0;
  presence is = presence::serving;
  bool starting = false; ///< It is deciding about a drain or rebalance itself.
  bool draining = false;
  bool rebalancing = false;
  bool overloaded = false;
  bool is_edge = false;
  bool awaits_stop = false; ///< It runs `drain --until-safe`.
  bool refilling = false;   ///< It does not vote yet in one of its shards.
};

/// The nodes take turns to start a drain or rebalance. A node first shows that
/// it is `starting`, and then asks the others. Of two nodes that do so at once,
/// at least one therefore sees the other, and the lower name goes first.
enum class start_turn : std::uint8_t {
  go,
  wait,  ///< Ask again.
  yield, ///< Stop showing `starting` for a moment, and then ask again.
};
start_turn turn_of(std::string_view self, const std::vector<node_load>& nodes);

/// Refuses a drain while another node of the same role drains or is silent, and
/// the drain of the last node that accepts clients.
base::result<void> check_drain(std::string_view self,
                               const std::vector<node_load>& nodes);

/// Refuses to give up a storing node's state unless every other storing node
/// has answered that it neither drains nor is refilled. A node shows one of the
/// two from before it asks until it has its state again, so of two nodes that
/// ask at once, at least one is refused (ADR 80).
base::result<void> check_repair(std::string_view self,
                                const std::vector<node_load>& nodes);

struct rebalance_limits {
  /// A node gives clients away if it has more than this percentage of the mean,
  std::uint32_t threshold_percent = 110;
  /// and at least this many clients more than the mean.
  std::uint64_t excess_min = 1;
  std::vector<std::string> nodes{}; ///< that take part; empty means all
};
struct rebalance_share {
  std::string node;
  std::uint64_t clients = 0; ///< to disconnect
};
/// Brings the nodes above the threshold down to the mean. The plan is empty if
/// the cluster is balanced. Beside edge nodes, a storing node takes part only
/// if it is named, has more clients than the mean, or if most storing nodes
/// serve clients.
base::result<std::vector<rebalance_share>>
plan_rebalance(const std::vector<node_load>& nodes,
               const rebalance_limits& limits);

/// Whether the cluster goes on without a pause if the viewing node stops.
struct stop_verdict {
  std::size_t leaders = 0; ///< shards that the node leads
  std::string obstacle{};  ///< empty if it is safe to stop the node
  /// The obstacle is likely to pass within seconds, as a leadership does.
  bool temporary = false;
  /// The obstacle is an edge node that does not reach enough other nodes. That
  /// passes only when a DNS cache has forgotten their old addresses.
  bool waits_for_edges = false;
  /// There is no obstacle, or only a leadership, which costs one election.
  bool keeps_quorum = false;
};
stop_verdict judge_stop(const cluster::members::cluster_view& view);

/// The next step of a node that is to stop as soon as that is safe.
struct stop_step {
  enum class action : std::uint8_t { wait, drain, stop };
  action next = action::wait;
  std::string reason{}; ///< for waiting; empty while the drain makes progress
};
/// A node that the quorum needs keeps its clients while it waits.
/// @param nodes  including `self`, unless it has been removed.
/// @returns an error if waiting is futile, because all storing nodes stop.
base::result<stop_step> plan_stop(std::string_view self, bool is_drained,
                                  const std::vector<node_load>& nodes,
                                  const stop_verdict& verdict);

} // namespace troupe::server
