#include "cluster/members/shard_mover.hpp"

#include "shard/rules.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

const shard_placement* shard_mover::placed() const noexcept {
  const auto* current = watch_.current();
  return current == nullptr ? nullptr : &current->shards[shard_];
}

bool shard_mover::has_members(
  const std::vector<shard::node_id>& voters,
  const std::vector<shard::node_id>& learners) const {
  const auto& now = log_.members();
  return now.learners == learners
         && std::is_permutation(now.voters.begin(), now.voters.end(),
                                voters.begin(), voters.end());
}

bool shard_mover::is_settled(const std::vector<shard::node_id>& storing) const {
  const auto* wanted = placed();
  return !planner_.is_removing()
         && (wanted == nullptr
               ? has_members(storing, {})
               : !wanted->is_moving()
                   && has_members(wanted->nodes, wanted->learners));
}

bool shard_mover::tick(const inputs& given) {
  check_ownership();
  const auto* wanted = placed();
  sender_.throttle(wanted == nullptr ? shard::node_id::none : wanted->arriving,
                   given.move_rate);
  if (!log_.leads()) {
    planner_.reset();
    return false;
  }
  if (std::exchange(term_, log_.term()) != log_.term()) {
    term_check_ = 0;
    // An earlier leader may have sent a snapshot of any index up to this one.
    window_start_ = log_.last_index();
    window_started_at_ = given.now;
  }
  if (wanted != nullptr)
    return follow(*wanted, given);
  return !watch_.exists()
         && carry_out(planner_.next(log_.members(), given.storing));
}

/// The placement names a node until the shard's leader has confirmed that the
/// node is no member. A removed replica itself may never learn of that.
void shard_mover::check_ownership() {
  const auto* wanted = placed();
  const auto& voters = log_.members().voters;
  const bool is_only_copy = voters.size() == 1 && voters.front() == self_;
  const bool keeps = wanted == nullptr || is_only_copy
                     || (shard::holds(shard::rule::replicas_outlive_their_votes)
                           ? wanted->has_replica_on(self_)
                           : wanted->wants(self_));
  if (keeps)
    drop_check_ = 0;
  else if (drop_check_ == 0)
    drop_check_ = watch_.begin_check();
}

bool shard_mover::follow(const shard_placement& wanted, const inputs& given) {
  if (has_members(wanted.nodes, wanted.learners) && !planner_.is_removing()) {
    if (!wanted.is_moving() || *is_finishing_)
      return false;
    finish_move();
    return true;
  }
  // With an outdated placement, this leader would undo its predecessor's work.
  if (term_check_ == 0)
    term_check_ = watch_.begin_check();
  if (!watch_.is_checked(term_check_))
    return false;
  member_limits limits;
  if (shard::holds(shard::rule::moves_add_first))
    limits.voters_min = wanted.nodes.size();
  const auto& members = log_.members();
  for (const auto node : members.voters)
    if (node != self_ && !given.hears(node))
      limits.silent.push_back(node);
  limits.distant = given.distant;
  for (const auto node : members.learners)
    if (wanted.is_switching && !given.hears(node))
      limits.silent.push_back(node);
  limits.learners = wanted.learners;
  limits.is_switching = wanted.is_switching;
  limits.arriving = wanted.arriving;
  // In a switchover, only a recent snapshot is a reason to wait.
  limits.may_promote_arriving =
    is_window_usable(wanted, given)
    || (wanted.is_switching && given.feed_confirmed >= sender_.newest_index());
  return carry_out(planner_.next(members, wanted.nodes, limits));
}

/// A replica that leads before all nodes have confirmed the feed up to its
/// snapshot cannot continue their feeds, and they would disconnect their
/// clients. As a learner it can neither be elected nor be given the leadership.
bool shard_mover::is_window_usable(const shard_placement& wanted,
                                   const inputs& given) {
  if (sender_.newest_index() > window_start_
      || sender_.is_sending_to(wanted.arriving)) {
    window_start_ = std::max(window_start_, sender_.newest_index());
    window_started_at_ = given.now;
    return false;
  }
  return given.feed_confirmed >= window_start_
         || given.now - window_started_at_ >= window_wait_max;
}

bool shard_mover::carry_out(const membership_planner::step& step) {
  if (const auto* change = std::get_if<shard::member_change>(&step))
    log_.change(*change);
  else if (const auto* successor =
             std::get_if<membership_planner::transfer_leadership>(&step))
    log_.transfer(successor->to);
  else
    return false;
  return true;
}

/// Retiring nodes delete their replicas after this, so a deposed leader, whose
/// list of members may be outdated, must not report it.
void shard_mover::finish_move() {
  *is_finishing_ = true;
  log_.read_index(
    [this, alive = std::weak_ptr{is_finishing_}, term = term_,
     revision = watch_.revision()](std::optional<shard::log_index> index) {
      if (alive.expired())
        return;
      *is_finishing_ = false;
      const auto* wanted = placed();
      if (index && log_.leads() && log_.term() == term && wanted != nullptr
          && has_members(wanted->nodes, wanted->learners))
        watch_.finish_move(shard_, revision);
    });
}

} // namespace troupe::cluster::members
