#pragma once
// Writes the records that concern the sites, and drives a switchover.

#include "actors/shards/reactor.hpp"
#include "cluster/members/placement_options.hpp"
#include "cluster/members/placement_policy.hpp"
#include "cluster/members/site_watch.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// Each reactor has one. All that it decides is in the cluster metadata, so the
/// next leader of shard 0 simply continues.
class site_service {
public:
  using time_point = std::chrono::steady_clock::time_point;

  site_service(actors::reactor& on, const site_watch& sites)
    : on_(on),
      sites_(sites) {}

  /// While a switchover is prepared, tells the leader of shard 0 once that the
  /// replicas of this reactor have caught up.
  /// @param point  the recovery point of all its `shards`.
  void confirm(std::optional<time_point> point, std::size_t shards);

  // These three are for the reactor of shard 0.
  /// Enters this node's site in the member list, and logs a switchover.
  /// @returns false while that entry is on its way.
  bool announce(const std::string& site, const placement* current);
  /// On the leader, makes its site the active one of a cluster that has none.
  /// @param storing  have every shard if the cluster has no placement.
  /// @returns whether the cluster is waiting for that.
  bool establish(const std::string& site,
                 const std::vector<shard::node_id>& storing);
  /// On the leader of a cluster with sites, returns the next placement, and
  /// begins the next phase of a switchover when it is due.
  /// @param nodes  has the nodes of both sites.
  placement plan(const placement& current, std::vector<node_condition> nodes,
                 const placement_options& options);

private:
  shard::node_id self() const noexcept;
  void write(std::string key, std::string value, std::uint64_t expected);
  void warn_once(const std::string& text);
  void log_switch();

  actors::reactor& on_;
  const site_watch& sites_;
  std::uint64_t preparing_revision_ = 0;
  time_point preparing_since_{};
  learner_losses losses_;
  site_record logged_;
  std::string warning_; ///< the last one
  /// The answer arrives on the reactor of shard 0.
  std::shared_ptr<std::atomic<bool>> is_writing_ =
    std::make_shared<std::atomic<bool>>(false);
};

} // namespace troupe::cluster::members
