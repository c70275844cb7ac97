#pragma once
// Decides the next change to the members of one shard.

#include "shard/log/members.hpp"

#include <cstddef>
#include <variant>
#include <vector>

namespace troupe::cluster::members {

/// What a shard with a placement must respect while its members change.
struct member_limits {
  /// An unwanted voter stays unless this many voters remain without it.
  std::size_t voters_min = 0;
  /// The target of a move. No running voter is removed while it is silent.
  shard::node_id arriving = shard::node_id::none;
  bool may_promote_arriving = true; ///< or any learner, if `is_switching`
  /// The members that the leader does not hear.
  std::vector<shard::node_id> silent{};
  /// These nodes succeed a retiring leader only if no other voter is heard.
  std::vector<shard::node_id> distant{};
  /// The nodes that should be learners. A voter among them is demoted.
  std::vector<shard::node_id> learners{};
  /// The votes go to another site, so no silent learner is promoted.
  bool is_switching = false;
};

/// Leads a shard from its current members to the wanted ones, one change at a
/// time. Raft refuses a change that comes too early, so the leader asks again
/// on each tick. It has no clock and no I/O.
class membership_planner {
public:
  /// The leader is to be removed, which only another leader can do.
  struct transfer_leadership {
    shard::node_id to = shard::node_id::none;
  };
  /// `std::monostate` means that there is nothing to do on this tick.
  using step =
    std::variant<std::monostate, shard::member_change, transfer_leadership>;

  explicit membership_planner(shard::node_id self) noexcept : self_(self) {}

  /// Returns the next step of the shard's leader.
  /// @param wanted  the nodes that should vote. It is empty until it is known.
  step next(const shard::log_members& current,
            const std::vector<shard::node_id>& wanted,
            const member_limits& limits = {});
  /// Has a member that lost its disk removed, so that it joins as a learner.
  void replace(shard::node_id node) noexcept { removing_ = node; }
  /// Forgets a pending removal, because this node does not lead the shard.
  void reset() noexcept { removing_ = shard::node_id::none; }
  bool is_removing() const noexcept {
    return removing_ != shard::node_id::none;
  }

private:
  /// Returns an unwanted member that can go now, or `none`.
  shard::node_id removable(const shard::log_members& current,
                           const std::vector<shard::node_id>& wanted,
                           const member_limits& limits) const;

  /// During a switchover, returns the voter of the new site that should lead
  /// now in place of this node, or `none`.
  shard::node_id midway_successor(const shard::log_members& current,
                                  const std::vector<shard::node_id>& wanted,
                                  const member_limits& limits);

  shard::node_id self_;
  shard::node_id removing_ = shard::node_id::none; ///< It has lost its disk.
  /// Rotates the candidates, so that one that is down does not block the rest.
  std::size_t rotation_ = 0;
};

} // namespace troupe::cluster::members
