#include "cluster/members/membership_planner.hpp"

#include <algorithm>

namespace troupe::cluster::members {

namespace {

bool is_among(const std::vector<shard::node_id>& nodes, shard::node_id node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

std::vector<shard::node_id>
preferred_successors(const std::vector<shard::node_id>& successors,
                     const member_limits& limits) {
  auto nearby = successors;
  std::erase_if(nearby, [&](shard::node_id node) {
    return is_among(limits.distant, node) || is_among(limits.silent, node);
  });
  return nearby.empty() || limits.distant.empty() ? successors : nearby;
}

} // namespace

shard::node_id
membership_planner::removable(const shard::log_members& current,
                              const std::vector<shard::node_id>& wanted,
                              const member_limits& limits) const {
  for (const auto node : current.learners)
    if (!is_among(wanted, node) && !is_among(limits.learners, node))
      return node;
  if (current.voters.size() <= std::max<std::size_t>(limits.voters_min, 1))
    return shard::node_id::none;
  auto found = shard::node_id::none;
  std::size_t running = 0;
  for (const auto node : current.voters) {
    const bool is_silent = is_among(limits.silent, node);
    running += is_silent ? 0U : 1U;
    if (is_among(wanted, node))
      continue;
    if (is_silent)
      return node;
    if (found == shard::node_id::none || found == self_)
      found = node;
  }
  const bool keeps_majority = 2 * running > current.voters.size() + 1;
  return keeps_majority && !is_among(limits.silent, limits.arriving)
           ? found
           : shard::node_id::none;
}

shard::node_id
membership_planner::midway_successor(const shard::log_members& current,
                                     const std::vector<shard::node_id>& wanted,
                                     const member_limits& limits) {
  // Another target would cancel a transfer that is still crossing the link.
  constexpr std::size_t ticks_per_successor = 10;
  if (!limits.is_switching || is_removing() || is_among(wanted, self_))
    return shard::node_id::none;
  auto arrived = current.voters;
  std::erase_if(arrived, [&](shard::node_id node) {
    return !is_among(wanted, node) || is_among(limits.silent, node);
  });
  if (arrived.empty() || 2 * arrived.size() < current.voters.size())
    return shard::node_id::none;
  return arrived[rotation_++ / ticks_per_successor % arrived.size()];
}

membership_planner::step
membership_planner::next(const shard::log_members& current,
                         const std::vector<shard::node_id>& wanted,
                         const member_limits& limits) {
  using change = shard::member_change;
  if (wanted.empty()
      || (!is_among(current.voters, removing_)
          && !is_among(current.learners, removing_)))
    reset();
  if (wanted.empty())
    return {};
  if (const auto to = midway_successor(current, wanted, limits);
      to != shard::node_id::none)
    return transfer_leadership{to};
  const auto leaving =
    is_removing() ? removing_ : removable(current, wanted, limits);
  if (leaving != shard::node_id::none && leaving != self_)
    return change{!is_removing() && is_among(limits.learners, leaving)
                    ? change::what::demote
                    : change::what::remove,
                  leaving};
  for (const auto node : limits.learners)
    if (!is_among(current.learners, node) && !is_among(current.voters, node))
      return change{change::what::add_learner, node};
  std::vector<shard::node_id> successors;
  std::vector<shard::node_id> missing;
  for (const auto node : wanted)
    if (!is_among(current.voters, node))
      missing.push_back(node);
    else if (node != self_)
      successors.push_back(node);
  if (leaving == self_ && !successors.empty()) {
    const auto preferred = preferred_successors(successors, limits);
    return transfer_leadership{preferred[rotation_++ % preferred.size()]};
  }
  if (missing.empty())
    return {};
  const auto node = missing[rotation_++ % missing.size()];
  if (!is_among(current.learners, node))
    return change{change::what::add_learner, node};
  if (((node == limits.arriving || limits.is_switching)
       && !limits.may_promote_arriving)
      || (limits.is_switching && is_among(limits.silent, node)))
    return {};
  return change{change::what::promote, node};
}

} // namespace troupe::cluster::members
