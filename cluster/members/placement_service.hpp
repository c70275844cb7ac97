#pragma once
// Tells the cluster this node's zone, and computes the placement.

#include "actors/shards/reactor.hpp"
#include "cluster/members/placement_options.hpp"
#include "cluster/members/placement_policy.hpp"
#include "cluster/members/placement_watch.hpp"
#include "cluster/members/site_service.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// It ticks on the reactor of shard 0 on every node. All that it decides is in
/// the cluster metadata, so the next leader of shard 0 simply continues.
class placement_service {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// An idle node sends a request to each leader every two seconds.
  static constexpr std::chrono::seconds silence_max{4};

  /// What the reactor knows about the other nodes.
  struct peers {
    const std::vector<shard::node_id>& storing; ///< without leaving nodes
    const std::map<std::uint32_t, time_point>& heard_at;
    const std::vector<std::uint32_t>& faulty_disks;
  };

  placement_service(actors::reactor& on, placement_watch& watch,
                    const site_watch& sites, site_service& site_planner)
    : on_(on),
      watch_(watch),
      sites_(sites),
      site_planner_(site_planner) {}

  /// Call it on each tick, after `placement_watch::refresh`.
  /// @param leads  whether this node leads shard 0.
  void tick(const placement_options& options, bool leads, const peers& known);

  /// The node has reported that its replicas are suspended, as it does once a
  /// second. It still serves clients, but as a replica it counts as away.
  void note_suspended(shard::node_id node);
  bool is_suspended(shard::node_id node) const;

private:
  struct suspension {
    time_point since;
    time_point reported_at;
  };

  shard::node_id self() const noexcept;
  void announce(const std::string& zone);
  void write(const std::string& key, std::optional<std::string> value);
  void plan(const placement_options& options, const peers& known);
  void log_changes(const placement& before, const placement& after) const;

  actors::reactor& on_;
  placement_watch& watch_;
  const site_watch& sites_;
  site_service& site_planner_;
  std::optional<time_point> leads_since_;
  std::map<shard::node_id, suspension> suspended_;
  time_point plan_at_{};
  std::uint64_t planned_revision_ = 0;
  std::optional<placement> logged_; ///< as of `planned_revision_`
  /// Whether a record of this node is on its way.
  std::shared_ptr<bool> is_writing_ = std::make_shared<bool>(false);
};

} // namespace troupe::cluster::members
