#include "server/membership/drain_policy.hpp"

#include "server/text/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace troupe::server {

namespace {

using cluster::members::cluster_view;

/// Reports are a second old, so a replica that is less late counts as current.
constexpr std::chrono::seconds replica_lag_max{3};

base::error drain_conflict(std::string message) {
  return {base::error_kind::conflict, std::move(message)};
}

const node_load* find_load(std::string_view name,
                           const std::vector<node_load>& nodes) {
  for (const auto& node : nodes)
    if (node.name == name)
      return &node;
  return nullptr;
}

/// @param self  empty: every drain is in the way.
base::result<void> check_no_other_drain(std::string_view self,
                                        const std::vector<node_load>& nodes) {
  const auto* own = find_load(self, nodes);
  const auto competes = [&](const node_load& node) {
    return &node != own && (own == nullptr || own->is_edge == node.is_edge);
  };
  for (const auto& node : nodes)
    if (node.draining && competes(node))
      return drain_conflict(fmt::format(
        "node {0} is draining or drained; restart it first, or run troupe ctl "
        "cluster drain {0} --cancel",
        node.name));
  for (const auto& node : nodes)
    if (node.is == node_load::presence::silent && competes(node))
      return base::error{
        base::error_kind::unavailable,
        fmt::format("node {} does not answer; try again when it is back or "
                    "has been declared dead (cluster.node_timeout)",
                    node.name)};
  return {};
}

std::uint64_t total_clients(const std::vector<const node_load*>& members) {
  std::uint64_t total = 0;
  for (const auto* node : members)
    total += node->clients;
  return total;
}

/// Whether most storing nodes have over a quarter of the mean, which shows that
/// the load balancer sends clients to them.
bool do_storing_nodes_serve(const std::vector<const node_load*>& members) {
  const auto total = total_clients(members);
  std::size_t storing = 0;
  std::size_t serving = 0;
  for (const auto* node : members)
    if (!node->is_edge) {
      ++storing;
      serving += 4 * node->clients * members.size() > total ? 1U : 0U;
    }
  return 2 * serving > storing;
}

/// If a load balancer sends clients to the edge nodes alone, storing nodes with
/// few clients would only lower the mean.
void drop_idle_storing_nodes(std::vector<const node_load*>& members) {
  const auto is_edge = [](const node_load* node) { return node->is_edge; };
  if (std::none_of(members.begin(), members.end(), is_edge)
      || do_storing_nodes_serve(members))
    return;
  for (std::size_t dropped = 1; dropped != 0;) {
    const auto total = total_clients(members);
    dropped = std::erase_if(
      members, [total, count = members.size()](const node_load* node) {
        return !node->is_edge && node->clients * count <= total;
      });
  }
}

/// A drained node may have been told that it can stop, and may be doing so.
bool keeps_replicas(const cluster_view::node* node) {
  return node != nullptr && node->says.disk.is_usable() && !node->says.draining;
}

std::size_t voters_of(const cluster_view& view,
                      const cluster_view::shard& shard) {
  std::size_t voters = 0;
  for (const auto& node : view.nodes)
    for (const auto& replica : node.says.replicas)
      if (node.up && replica.shard == shard.number
          && view.is_placed_on(shard, node))
        voters = std::max<std::size_t>(voters, replica.voters);
  return voters;
}

/// Whether the replica runs, and stays when the viewing node stops.
bool remains_running(const cluster_view& view, const cluster_view::shard& shard,
                     const cluster_view::replica& replica) {
  return replica.on != view.here && replica.up
         && (replica.votes || replica.on != shard.arriving)
         && keeps_replicas(view.find(replica.on));
}

bool is_placed_here(const cluster_view& view,
                    const cluster_view::shard& shard) {
  const auto* self = view.find(view.here);
  return self == nullptr || view.is_placed_on(shard, *self);
}

/// The names of the running nodes that `edge` would need for a quorum of each
/// shard without the viewing node, and does not reach.
std::set<std::string> needed_by_edge(const cluster_view& view,
                                     const cluster_view::node& edge) {
  std::set<std::string> needed;
  for (const auto& shard : view.shards) {
    if (!is_placed_here(view, shard))
      continue;
    std::set<std::string> missing;
    std::size_t reached = 0;
    for (const auto& replica : shard.replicas) {
      const auto* host = view.find(replica.on);
      if (host == nullptr || !remains_running(view, shard, replica))
        continue;
      if (edge.is_edge_cut_off_from(replica.on))
        missing.insert(host->name);
      else
        ++reached;
    }
    if (!missing.empty() && reached * 2 <= voters_of(view, shard))
      needed.merge(missing);
  }
  return needed;
}

/// Names the edge nodes that would lose a quorum; empty if there is none. An
/// edge node that the viewing node does not hear loses nothing by its stop.
std::string edge_obstacle(const cluster_view& view) {
  constexpr std::size_t named_max = 3;
  std::vector<std::string> parts;
  for (const auto& node : view.nodes)
    if (node.is_edge)
      if (const auto needed = needed_by_edge(view, node); !needed.empty())
        parts.push_back(fmt::format("edge node {} does not reach {}", node.name,
                                    fmt::join(needed, " or ")));
  if (parts.empty())
    return {};
  const auto count = parts.size();
  if (count > named_max) {
    parts.resize(named_max);
    parts.push_back(fmt::format("{} edge nodes in all", count));
  }
  return fmt::format(
    "{}, so clients there would have no quorum without this node; troupe ctl "
    "cluster status on an edge node shows the reason",
    fmt::join(parts, ", "));
}

} // namespace

start_turn turn_of(std::string_view self, const std::vector<node_load>& nodes) {
  auto turn = start_turn::go;
  for (const auto& node : nodes) {
    if (!node.starting || node.name == self)
      continue;
    if (node.name < self)
      return start_turn::yield;
    turn = start_turn::wait;
  }
  return turn;
}

base::result<void> check_drain(std::string_view self,
                               const std::vector<node_load>& nodes) {
  if (auto alone = check_no_other_drain(self, nodes); !alone)
    return alone;
  const auto takes_clients = [&](const node_load& node) {
    return node.name != self && node.is == node_load::presence::serving
           && !node.draining;
  };
  if (std::none_of(nodes.begin(), nodes.end(), takes_clients))
    return drain_conflict(fmt::format(
      "node {} is the last running node, so its clients would have nowhere to "
      "go; start another node first, or stop this one without a drain",
      self));
  return {};
}

base::result<void> check_repair(std::string_view self,
                                const std::vector<node_load>& nodes) {
  const auto* own = find_load(self, nodes);
  if (own == nullptr)
    return drain_conflict("this node is no member of the cluster");
  for (const auto& node : nodes) {
    if (&node == own || own->is_edge || node.is_edge)
      continue;
    if (node.is != node_load::presence::serving)
      return drain_conflict("node " + node.name + " does not serve");
    if (node.draining || node.refilling)
      return drain_conflict("node " + node.name + " is being "
                            + (node.draining ? "drained" : "refilled"));
  }
  return {};
}

base::result<std::vector<rebalance_share>>
plan_rebalance(const std::vector<node_load>& nodes,
               const rebalance_limits& limits) {
  for (const auto& name : limits.nodes)
    if (find_load(name, nodes) == nullptr)
      return base::error{base::error_kind::invalid,
                         "there is no node " + printable(shortened(name, 256))
                           + "; see troupe ctl cluster status"};
  if (const auto alone = check_no_other_drain({}, nodes); !alone)
    return alone.error();
  std::vector<const node_load*> members;
  for (const auto& node : nodes) {
    if (node.rebalancing)
      return drain_conflict("a rebalance is in progress; wait for its end, or "
                            "run troupe ctl cluster rebalance --cancel");
    if (node.is == node_load::presence::serving
        && (limits.nodes.empty()
            || std::count(limits.nodes.begin(), limits.nodes.end(), node.name)
                 != 0))
      members.push_back(&node);
  }
  if (members.size() < 2)
    return drain_conflict("a rebalance needs at least two running nodes");
  if (limits.nodes.empty())
    drop_idle_storing_nodes(members);
  const auto count = members.size();
  const auto total = total_clients(members);
  const auto mean = (total + count - 1) / count;
  std::vector<rebalance_share> plan;
  for (const auto* node : members)
    if (node->clients * count * 100 > total * limits.threshold_percent
        && node->clients >= mean + limits.excess_min)
      plan.push_back({node->name, node->clients - mean});
  return plan;
}

stop_verdict judge_stop(const cluster_view& view) {
  stop_verdict verdict;
  std::size_t without_majority = 0; // even when all running replicas catch up
  std::size_t lagging = 0;
  for (const auto& shard : view.shards) {
    if (!is_placed_here(view, shard))
      continue;
    std::size_t running = 0;
    std::size_t current = 0;
    for (const auto& replica : shard.replicas)
      if (remains_running(view, shard, replica)) {
        ++running;
        current +=
          replica.votes && replica.follows && replica.late < replica_lag_max
            ? 1U
            : 0U;
      }
    const auto voters = voters_of(view, shard);
    verdict.leaders += shard.leader == view.here ? 1U : 0U;
    without_majority += running * 2 <= voters ? 1U : 0U;
    lagging += current * 2 <= voters ? 1U : 0U;
  }
  verdict.temporary = without_majority == 0;
  const auto cut_edges = edge_obstacle(view);
  verdict.waits_for_edges = without_majority == 0 && !cut_edges.empty();
  if (view.shards.empty())
    verdict.obstacle = "the state of the shards is not known yet";
  else if (without_majority != 0)
    verdict.obstacle = fmt::format(
      "{} of {} shards would have no majority without it; start or add other "
      "nodes first",
      without_majority, view.shards.size());
  else if (verdict.waits_for_edges)
    verdict.obstacle = cut_edges;
  else if (lagging != 0)
    verdict.obstacle =
      fmt::format("other replicas of {} shards have not caught up; see troupe "
                  "ctl cluster status",
                  lagging);
  verdict.keeps_quorum = verdict.obstacle.empty();
  if (verdict.keeps_quorum && verdict.leaders != 0)
    verdict.obstacle = fmt::format("it still leads {} shards", verdict.leaders);
  return verdict;
}

base::result<stop_step> plan_stop(std::string_view self, bool is_drained,
                                  const std::vector<node_load>& nodes,
                                  const stop_verdict& verdict) {
  using action = stop_step::action;
  const auto* own = find_load(self, nodes);
  if (own == nullptr || (is_drained && verdict.keeps_quorum))
    return stop_step{action::stop};
  const auto stays = [&](const node_load& node) {
    return &node != own && !node.is_edge && !node.awaits_stop
           && node.is != node_load::presence::absent;
  };
  if (!verdict.temporary && std::none_of(nodes.begin(), nodes.end(), stays))
    return base::error{base::error_kind::unavailable,
                       "all other storing nodes are down or wait for their own "
                       "stop, so no stop can keep the quorum"};
  if (is_drained || !verdict.temporary)
    return stop_step{action::wait, verdict.obstacle};
  if (own->draining)
    return stop_step{action::wait};
  if (const auto allowed = check_drain(self, nodes); !allowed)
    return stop_step{action::wait, allowed.error().message};
  return stop_step{action::drain};
}

} // namespace troupe::server
