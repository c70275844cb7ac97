#include "cluster/members/membership_planner.hpp"

#include <algorithm>

namespace troupe::cluster::members {

namespace {

bool is_among(const std::vector<shard::node_id>& nodes, shard::node_id node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

shard::node_id first_unwanted(const shard::log_members& current,
                              const std::vector<shard::node_id>& wanted) {
  for (const auto* nodes : {&current.learners, &current.voters})
    for (const auto node : *nodes)
      if (!is_among(wanted, node))
        return node;
  return shard::node_id::none;
}

} // namespace

membership_planner::step
membership_planner::next(const shard::log_members& current,
                         const std::vector<shard::node_id>& wanted) {
  using change = shard::member_change;
  if (wanted.empty()) {
    reset();
    return {};
  }
  if (!is_among(current.voters, removing_)
      && !is_among(current.learners, removing_))
    removing_ = first_unwanted(current, wanted);
  if (removing_ == self_) {
    const auto successor = current.voters[rotation_++ % current.voters.size()];
    if (successor == self_)
      return {};
    return transfer_leadership{successor};
  }
  if (is_removing())
    return change{change::what::remove, removing_};
  const auto node = wanted[rotation_++ % wanted.size()];
  if (is_among(current.voters, node))
    return {};
  return change{is_among(current.learners, node) ? change::what::promote
                                                 : change::what::add_learner,
                node};
}

} // namespace troupe::cluster::members
