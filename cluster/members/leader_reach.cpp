#include "cluster/members/leader_reach.hpp"

#include "cluster/members/reports.hpp"

#include <algorithm>

namespace troupe::cluster::members {

namespace {

/// For so long after its last report here, others may name a dead node as
/// heard.
constexpr auto dead_node_is_heard = reports::recent + std::chrono::seconds{1};
/// After a pause of its own, a node reads the reports of one peer first.
constexpr unsigned looks_until_cut = 2;

/// Whether a replica follows `leader` in a term that is not known to be over.
bool is_followed(const cluster_view& view, links::node_id leader) {
  for (const auto& node : view.nodes)
    for (const auto& replica : node.says.replicas)
      if (replica.leader == leader)
        if (const auto* group = view.find_shard(replica.shard);
            group != nullptr && replica.term >= group->term)
          return true;
  return false;
}

/// The age of the newest report of a node that has working links with both this
/// node and `leader`.
std::optional<std::chrono::milliseconds>
witness_age(const cluster_view& view, const cluster_view::node& leader) {
  std::optional<std::chrono::milliseconds> age;
  for (const auto& node : view.nodes)
    if (node.up && !node.is_edge && node.hears(view.here)
        && node.hears(leader.number)
        && (!leader.up || leader.hears(node.number)))
      age = std::min(node.silent, age.value_or(node.silent));
  return age;
}

} // namespace

std::optional<leader_reach::time_point>
leader_reach::look(const cluster_view& view, time_point now) {
  std::optional<time_point> earliest;
  for (const auto& node : view.nodes) {
    if (node.is_edge)
      continue;
    auto& known = peers_.try_emplace(node.number, peer{now}).first->second;
    const auto age = witness_age(view, node);
    if (!age || !is_followed(view, node.number)) {
      known = {now};
      continue;
    }
    const bool hears_this_node = node.hears(view.here);
    if (hears_this_node)
      known.fine_at = std::max(known.fine_at, now - node.silent);
    const bool is_cut = now - *age - known.fine_at > dead_node_is_heard;
    known.looks_cut = is_cut ? known.looks_cut + 1 : 0;
    if (known.looks_cut < looks_until_cut)
      continue;
    // If only the way there is cut, its reports named this node a while longer.
    const auto since =
      hears_this_node ? known.fine_at : known.fine_at - reports::recent;
    earliest = std::min(since, earliest.value_or(since));
  }
  return earliest;
}

} // namespace troupe::cluster::members
