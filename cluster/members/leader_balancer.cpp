#include "cluster/members/leader_balancer.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

std::string_view leadership_exclusion(const cluster_view::node& node) {
  if (node.resting)
    return "an operator has excluded it from leading";
  return {};
}

namespace {

bool may_lead(const cluster_view::node& node) {
  return leadership_exclusion(node).empty();
}

leadership_plan yield_to(const cluster_view& view, links::node_id target) {
  leadership_plan result;
  for (const auto& group : view.shards)
    if (group.leader == view.here)
      result.transfers.push_back({group.number, target});
  if (result.transfers.empty())
    return result;
  result.severity = links::severity::warning;
  result.message = "node " + links::to_string(target) + " is to lead "
                   + std::to_string(result.transfers.size())
                   + " shards that this one leads: it hears nodes that this "
                     "one does not";
  return result;
}

} // namespace

leadership_plan leader_balancer::plan(const cluster_view& view,
                                      leader_spread::time_point at) {
  if (const auto* self = view.find(view.here);
      self != nullptr && !may_lead(*self))
    return hand_over_all(view, *self);
  exclusion_logged_ = false;
  if (const auto* better = view.find(better_placed(view));
      better != nullptr && may_lead(*better))
    return yield_to(view, better->number);
  leadership_plan result;
  // An even spread would give shards back to the excluded node.
  if (!std::all_of(view.nodes.begin(), view.nodes.end(), may_lead))
    return result;
  if (const auto next = spread_.look(view, at)) {
    result.transfers.push_back(*next);
    result.message = "node " + links::to_string(next->to) + " is to lead shard "
                     + std::to_string(next->shard)
                     + ", since it leads fewer than this one";
  }
  return result;
}

leadership_plan leader_balancer::hand_over_all(const cluster_view& view,
                                               const cluster_view::node& self) {
  std::vector<links::node_id> targets;
  for (const auto& node : view.nodes)
    if (node.up && may_lead(node))
      targets.push_back(node.number);
  leadership_plan result;
  if (targets.empty())
    return result;
  for (const auto& replica : self.says.replicas)
    if (replica.leads)
      result.transfers.push_back(
        {replica.shard, targets[replica.shard % targets.size()]});
  if (!result.transfers.empty() && !std::exchange(exclusion_logged_, true))
    result.message = "this node transfers the leadership of its shards, "
                     "because "
                     + std::string{leadership_exclusion(self)};
  return result;
}

} // namespace troupe::cluster::members
