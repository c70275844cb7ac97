#include "cluster/members/leader_spread.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

namespace troupe::cluster::members {

namespace {

using leader_counts = std::map<links::node_id, std::size_t>;

struct handover {
  links::node_id from = links::node_id::none;
  links::node_id to = links::node_id::none;
};

/// A transfer would restart the snapshot of a move.
bool can_hand_over(const cluster_view::shard& group, const handover& step) {
  return group.leader == step.from && !group.is_moving()
         && std::any_of(group.replicas.begin(), group.replicas.end(),
                        [&](const auto& one) { return one.on == step.to; });
}

/// Searches the shortest chain of handovers from `source` to a node that leads
/// at least two shards less, and returns its last link. There is a chain of
/// several links if the two nodes share no shard that `source` leads.
std::optional<handover> relieve(const cluster_view& view,
                                const leader_counts& leads,
                                links::node_id source) {
  std::set<links::node_id> reached{source};
  for (std::vector<links::node_id> front{source}; !front.empty();) {
    std::optional<handover> best;
    std::vector<links::node_id> next;
    for (const auto from : front)
      for (const auto& candidate : leads) {
        const handover step{from, candidate.first};
        if (reached.contains(step.to)
            || std::none_of(
              view.shards.begin(), view.shards.end(),
              [&](const auto& group) { return can_hand_over(group, step); }))
          continue;
        reached.insert(step.to);
        next.push_back(step.to);
        if (candidate.second + 2 <= leads.at(source)
            && (!best || candidate.second < leads.at(best->to)))
          best = step;
      }
    if (best)
      return best;
    front = std::move(next);
  }
  return std::nullopt;
}

/// All nodes find the same handover, because ties go to the lower number.
std::optional<handover> next_handover(const cluster_view& view) {
  leader_counts leads;
  std::vector<links::node_id> sources;
  for (const auto& node : view.nodes)
    if (view.has_replicas(node)) {
      leads[node.number] = static_cast<std::size_t>(std::count_if(
        view.shards.begin(), view.shards.end(),
        [&](const auto& group) { return group.leader == node.number; }));
      sources.push_back(node.number);
    }
  std::stable_sort(sources.begin(), sources.end(),
                   [&](links::node_id left, links::node_id right) {
                     return leads.at(left) > leads.at(right);
                   });
  for (const auto source : sources)
    if (const auto step = relieve(view, leads, source))
      return step;
  return std::nullopt;
}

} // namespace

bool leader_spread::is_calm(const cluster_view& now) const {
  const auto is_there = [&](const cluster_view::node& node) {
    return node.here || !now.has_replicas(node)
           || (node.up && node.link.of[0].up && node.link.of[1].up);
  };
  const auto is_sound = [&](const cluster_view::shard& group) {
    return group.is_moving()
           || (group.majority && group.replicas.size() == now.replicas_of(group)
               && std::all_of(group.replicas.begin(), group.replicas.end(),
                              [&](const auto& one) {
                                return one.follows && one.votes
                                       && one.late < how_.late;
                              }));
  };
  return std::all_of(now.nodes.begin(), now.nodes.end(), is_there)
         && std::all_of(now.shards.begin(), now.shards.end(), is_sound);
}

std::optional<leader_spread::transfer>
leader_spread::look(const cluster_view& now, time_point at) {
  if (now.shards.empty() || !is_calm(now)) {
    if (!gave_at_ || at - *gave_at_ >= how_.settles)
      calm_since_.reset();
    return std::nullopt;
  }
  if (!calm_since_)
    calm_since_ = at;
  if (at - *calm_since_ < how_.calm)
    return std::nullopt;
  const auto step = next_handover(now);
  if (!step || step->from != now.here)
    return std::nullopt;
  const auto led = [&](const auto& x) { return can_hand_over(x, *step); };
  const auto behind =
    std::find_if(now.shards.begin(), now.shards.end(),
                 [&](const auto& x) { return x.number > gave_; });
  auto its = std::find_if(behind, now.shards.end(), led);
  if (its == now.shards.end())
    its = std::find_if(now.shards.begin(), behind, led);
  calm_since_ = at - how_.calm + how_.between;
  gave_at_ = at;
  gave_ = its->number;
  return transfer{its->number, step->to};
}

} // namespace troupe::cluster::members
