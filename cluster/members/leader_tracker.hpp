#pragma once
// Who leads a shard, as far as this node knows.

#include "shard/log/members.hpp"

#include <cstdint>

namespace troupe::cluster::members {

/// Combines what the local replica knows, if there is one, with the leaders'
/// own notices. The later term is right, so a replica that is blank, stalled or
/// removed does not hide a leader. It has no clock and is not thread-safe.
class leader_tracker {
public:
  /// A node that waits asks again after so many ticks.
  static constexpr unsigned ticks_between_queries = 3;

  /// `none` while no leader is known.
  shard::node_id leader() const noexcept { return leader_; }
  /// The term of the last leader that was known.
  std::uint64_t term() const noexcept { return term_; }

  /// Takes a change of the local replica's status.
  /// @returns false if a later term is known.
  bool take_status(shard::node_id leader, std::uint64_t term) noexcept {
    if (term < term_)
      return false;
    // A removed replica can stand for election in a term that nobody else has.
    set(leader, leader == shard::node_id::none ? term_ : term);
    return true;
  }
  /// The node `from` says that it leads. @returns whether that is news.
  bool take_notice(shard::node_id from, std::uint64_t term) noexcept {
    if (term < term_ || (term == term_ && leader_ != shard::node_id::none))
      return false;
    set(from, term);
    return true;
  }
  /// The leader has answered what this node waited for.
  void note_progress() noexcept { ticks_ = 0; }

  /// Call it on each tick. A new leader announces itself, so this only makes up
  /// for notices that were lost, or not sent to a node that it does not know.
  /// @param waits  this node expects something from the leader.
  /// @returns whether to ask the storing nodes who leads.
  bool asks(bool waits) noexcept {
    if (leader_ == shard::node_id::none)
      return ticks_++ % ticks_between_queries == 0;
    ticks_ = waits ? ticks_ + 1 : 0;
    return waits && ticks_ % ticks_between_queries == 0;
  }

private:
  void set(shard::node_id leader, std::uint64_t term) noexcept {
    leader_ = leader;
    term_ = term;
    ticks_ = 0;
  }

  shard::node_id leader_ = shard::node_id::none;
  std::uint64_t term_ = 0;
  unsigned ticks_ = 0;
};

} // namespace troupe::cluster::members
