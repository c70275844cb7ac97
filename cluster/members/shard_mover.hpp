#pragma once
// Brings the members of one shard in line with the placement.

#include "cluster/members/membership_planner.hpp"
#include "cluster/members/placement_watch.hpp"
#include "cluster/members/state_sender.hpp"
#include "cluster/raft/raft_log.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::cluster::members {

/// Where its replica leads, it changes the shard's members and reports the end
/// of a move. Elsewhere it tells when the replica can be deleted. It belongs to
/// the shard's reactor, and ends with the replica.
class shard_mover {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// A node that has not confirmed the feed in this time holds up no move.
  static constexpr std::chrono::seconds window_wait_max{5};

  struct inputs {
    /// The voters of a cluster without a placement. Empty until it is known.
    const std::vector<shard::node_id>& storing;
    const std::vector<shard::node_id>& distant; ///< see `rank_watch`
    std::uint64_t move_rate = 0;                ///< in bytes per second
    /// All nodes have received the feed up to this index.
    shard::log_index feed_confirmed = 0;
    std::function<bool(shard::node_id)> hears{};
    time_point now{};
  };

  shard_mover(std::uint16_t shard_index, shard::node_id self,
              cluster::raft_log& log, state_sender& sender,
              placement_watch& watch)
    : shard_(shard_index),
      self_(self),
      log_(log),
      sender_(sender),
      watch_(watch),
      planner_(self) {}

  /// Call it on each tick, after `placement_watch::refresh`.
  /// @returns whether the Raft engine has been given work.
  bool tick(const inputs& given);
  /// See `membership_planner::replace`.
  void replace(shard::node_id node) noexcept { planner_.replace(node); }

  /// Whether the shard has its wanted members, and no change is pending.
  bool is_settled(const std::vector<shard::node_id>& storing) const;
  /// Whether the shard has removed this replica, so that it can be deleted.
  bool is_obsolete() const noexcept { return watch_.is_checked(drop_check_); }

  /// Null if there is no placement, or if it cannot be read.
  const shard_placement* placed() const noexcept;

private:
  bool has_members(const std::vector<shard::node_id>& voters,
                   const std::vector<shard::node_id>& learners) const;
  void check_ownership();
  bool follow(const shard_placement& wanted, const inputs& given);
  bool is_window_usable(const shard_placement& wanted, const inputs& given);
  bool carry_out(const membership_planner::step& step);
  void finish_move();

  std::uint16_t shard_;
  shard::node_id self_;
  cluster::raft_log& log_;
  state_sender& sender_;
  placement_watch& watch_;
  membership_planner planner_;
  placement_watch::ticket drop_check_ = 0;
  // Of the term in which this replica leads:
  std::uint64_t term_ = 0;
  placement_watch::ticket term_check_ = 0;
  /// The feed window of a new replica begins at or before this index.
  shard::log_index window_start_ = 0;
  time_point window_started_at_{};
  /// Whether a read index for the end of a move is pending.
  std::shared_ptr<bool> is_finishing_ = std::make_shared<bool>(false);
};

} // namespace troupe::cluster::members
