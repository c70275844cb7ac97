#include "cluster/members/site_drift.hpp"

#include "cluster/links/setting_list.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

bool runs_node_like(const cluster_view& view, bool is_standby, bool is_edge) {
  return std::any_of(view.nodes.begin(), view.nodes.end(),
                     [&](const cluster_view::node& node) {
                       return node.up && node.is_standby == is_standby
                              && node.is_edge == is_edge;
                     });
}

/// Returns an empty text if any active node of the same role has its settings.
std::string drift_of_node(const cluster_view& view,
                          const cluster_view::node& standby) {
  const bool wants_edge = standby.is_edge && runs_node_like(view, false, true);
  std::string shortest;
  for (const auto& active : view.nodes) {
    if (!active.up || active.is_standby || active.is_edge != wants_edge)
      continue;
    auto differences = links::describe_differences(
      {"node " + standby.name, standby.says.settings},
      {"node " + active.name, active.says.settings});
    if (differences.empty())
      return {};
    if (shortest.empty() || differences.size() < shortest.size())
      shortest = std::move(differences);
  }
  return shortest;
}

} // namespace

std::vector<std::string> find_site_drift(const cluster_view& view) {
  std::vector<std::string> found;
  if (!runs_node_like(view, true, false))
    return found;
  if (runs_node_like(view, false, true) && !runs_node_like(view, true, true))
    found.emplace_back(
      "the active site has edge nodes, and none runs in the standby site");
  for (const auto& node : view.nodes)
    if (node.up && node.is_standby)
      if (auto differences = drift_of_node(view, node); !differences.empty())
        found.push_back(std::move(differences));
  return found;
}

} // namespace troupe::cluster::members
