#include "cluster/members/site_status.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::cluster::members {

namespace {

constexpr std::size_t current_learners_needed = 3;

base::error switch_conflict(std::string message) {
  return {base::error_kind::conflict, std::move(message)};
}

std::string whole_seconds(std::chrono::milliseconds time) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(time).count())
         + " s";
}

site_status::node site_node_of(const cluster_view& view,
                               const cluster_view::node& node) {
  site_status::node described{.number = node.number,
                              .name = node.name,
                              .is_up = node.up,
                              .is_edge = node.is_edge};
  const auto has_shard = [&](const cluster_view::shard& group) {
    return view.is_placed_on(group, node)
           || std::count(group.learners.begin(), group.learners.end(),
                         node.number)
                != 0;
  };
  described.is_learner =
    node.is_standby && !node.is_leaving && !view.shards.empty()
    && std::all_of(view.shards.begin(), view.shards.end(), has_shard);
  if ((node.is_standby || view.sites.phase != switch_phase::none)
      && node.says.recovery_lag)
    described.lag = *node.says.recovery_lag
                    + std::max(node.silent, std::chrono::milliseconds{0});
  return described;
}

bool votes_in_site(const cluster_view& view, const cluster_view::shard& group,
                   const std::string& site) {
  return !group.is_switching && !group.placed.empty()
         && std::all_of(group.placed.begin(), group.placed.end(),
                        [&](links::node_id number) {
                          const auto* node = view.find(number);
                          return node != nullptr && node->site == site;
                        });
}

/// Returns an empty text if the learner is current.
std::string learner_obstacle(const site_status::node& node,
                             std::chrono::milliseconds lag_max) {
  if (!node.is_up)
    return "node " + node.name + " is away";
  if (!node.lag)
    return "node " + node.name + " has not caught up in every shard yet";
  if (*node.lag > lag_max)
    return "node " + node.name + " lags by " + whole_seconds(*node.lag)
           + ", which is more than cluster.standby_max_lag";
  return {};
}

base::result<void> check_learners(const site_status::site& target,
                                  std::chrono::milliseconds lag_max) {
  std::size_t learners = 0;
  std::string obstacles;
  for (const auto& node : target.nodes) {
    if (!node.is_learner)
      continue;
    ++learners;
    if (const auto obstacle = learner_obstacle(node, lag_max);
        !obstacle.empty())
      obstacles += (obstacles.empty() ? "" : "; ") + obstacle;
  }
  const auto needs =
    "a switchover needs three current standby nodes in the site " + target.name;
  if (learners < current_learners_needed)
    return switch_conflict(
      needs + ", but it has " + std::to_string(learners)
      + ": add storing nodes there with troupe ctl cluster "
        "join, and set cluster.standby_replicas to 3");
  if (!obstacles.empty())
    return switch_conflict(
      needs + ", but " + obstacles
      + ". See troupe ctl site status, and try again later");
  return {};
}

} // namespace

const site_status::site*
site_status::find(std::string_view name) const noexcept {
  for (const auto& one : sites)
    if (one.name == name)
      return &one;
  return nullptr;
}

site_status describe_sites(const cluster_view& view) {
  site_status status{.record = view.sites, .shards = view.shards.size()};
  if (view.sites.active.empty())
    return status;
  std::map<std::string, site_status::site> by_name;
  for (const auto& node : view.nodes) {
    auto& site = by_name[node.site];
    site.name = node.site;
    site.is_active = !node.is_standby;
    const auto& added = site.nodes.emplace_back(site_node_of(view, node));
    if (added.is_learner && added.lag)
      site.lag = std::min(*added.lag, site.lag.value_or(*added.lag));
  }
  status.sites.reserve(by_name.size());
  for (auto& entry : by_name)
    status.sites.push_back(std::move(entry.second));
  if (view.sites.phase != switch_phase::none)
    for (const auto& group : view.shards)
      status.shards_moved +=
        votes_in_site(view, group, view.sites.target) ? 1U : 0U;
  status.shards_stalled = stalled_shards(view);
  return status;
}

std::size_t stalled_shards(const cluster_view& view) {
  if (view.sites.phase != switch_phase::moving
      && view.sites.phase != switch_phase::returning)
    return 0;
  const auto is_stalled = [&](const cluster_view::shard& group) {
    const auto is_missing = [&](const cluster_view::node& node) {
      return !node.up && !node.here
             && (view.is_placed_on(group, node)
                 || (group.is_switching
                     && std::count(group.learners.begin(), group.learners.end(),
                                   node.number)
                          != 0));
    };
    // With fewer missing nodes, the shard is only changing its leader.
    return !group.majority
           && std::count_if(view.nodes.begin(), view.nodes.end(), is_missing)
                >= 2;
  };
  return static_cast<std::size_t>(
    std::count_if(view.shards.begin(), view.shards.end(), is_stalled));
}

std::string describe_stall(const cluster_view& view) {
  const auto stalled = stalled_shards(view);
  if (stalled == 0)
    return {};
  return std::to_string(stalled) + " of " + std::to_string(view.shards.size())
         + " shards have lost their majority during the switchover, so clients "
           "are not served; start the missing nodes, which loses nothing; if "
           "their site is lost, run troupe ctl site promote --accept-loss in "
           "the remaining site";
}

bool has_all_majorities(const cluster_view& view) {
  return !view.shards.empty()
         && std::ranges::all_of(view.shards, &cluster_view::shard::majority);
}

cluster_view without_standby_nodes(cluster_view view) {
  std::vector<links::node_id> left_out;
  for (const auto& node : view.nodes)
    if (node.is_standby && node.number != view.here && !view.has_replicas(node))
      left_out.push_back(node.number);
  const auto is_left_out = [&](links::node_id number) {
    return std::count(left_out.begin(), left_out.end(), number) != 0;
  };
  std::erase_if(view.nodes, [&](const cluster_view::node& node) {
    return is_left_out(node.number);
  });
  for (auto& node : view.nodes)
    std::erase_if(node.says.hears, is_left_out);
  return view;
}

std::vector<std::uint64_t> learned_indexes(const cluster_view& view) {
  std::vector<std::uint64_t> indexes;
  indexes.reserve(view.shards.size());
  for (const auto& group : view.shards) {
    const auto& reported = group.standby_replicas;
    auto lowest = reported.empty() || reported.size() < group.learners.size()
                    ? std::uint64_t{0}
                    : reported.front().applied;
    for (const auto& replica : reported)
      lowest = std::min(lowest, replica.applied);
    indexes.push_back(lowest);
  }
  return indexes;
}

base::result<site_record> begin_switch(const site_status& status,
                                       std::string_view target,
                                       std::chrono::milliseconds lag_max) {
  const auto& current = status.record;
  const std::string name{target};
  if (current.active.empty())
    return switch_conflict("this cluster has no sites: set cluster.site on its "
                           "nodes, and let the nodes of a second site join");
  if (current.phase == switch_phase::returning)
    return switch_conflict("a cancelled switchover is still in progress: try "
                           "again when troupe ctl site status shows none");
  if (current.phase != switch_phase::none)
    return switch_conflict(
      "a switchover to the site " + current.target
      + " is already in progress: wait for its end, or run troupe ctl site "
        "switch "
      + current.target + " --cancel");
  if (name == current.active)
    return switch_conflict("the site " + name + " is already active");
  const auto* site = is_site_name(name) ? status.find(name) : nullptr;
  if (site == nullptr)
    return base::error{base::error_kind::not_found,
                       (is_site_name(name) ? "there is no site " + name
                                           : "there is no site of that name")
                         + ": troupe ctl site status lists the sites"};
  if (const auto* unnamed = status.find("");
      unnamed != nullptr && !unnamed->nodes.empty())
    return switch_conflict(
      "node " + unnamed->nodes.front().name
      + " has no site, so it would stay active: start it with cluster.site "
        "set, or, if it has replicas and is meant for the standby site, remove "
        "it and let it join again with an empty data directory");
  if (const auto allowed = check_learners(*site, lag_max); !allowed)
    return allowed.error();
  return site_record{current.active, switch_phase::preparing, name};
}

base::result<site_record> cancel_switch(const site_record& current) {
  if (current.phase == switch_phase::none)
    return switch_conflict(
      "no switchover is in progress, so there is nothing to cancel");
  return site_record{current.active, switch_phase::returning, current.target};
}

} // namespace troupe::cluster::members
