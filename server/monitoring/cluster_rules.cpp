#include "server/monitoring/cluster_rules.hpp"

#include "base/cluster_history.hpp"
#include "cluster/members/site_drift.hpp"
#include "cluster/members/site_status.hpp"
#include "server/membership/placement_checks.hpp"
#include "server/monitoring/content_faults.hpp"
#include "server/monitoring/disk_alarms.hpp"

#include <boost/algorithm/string/join.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace troupe::server {

namespace {

using std::chrono::milliseconds;
using view = cluster::members::cluster_view;

/// A replica that is so late will not catch up by itself in a moment.
constexpr milliseconds far_behind{10'000};

double seconds(milliseconds x) { return static_cast<double>(x.count()) / 1e3; }

/// Of a link, the refusal that lasts; null: there is none.
const cluster::links::ending* refusal_of(const view::node& x) {
  for (const auto& lane : x.link.of)
    if (!lane.up && cluster::links::is_refusal(lane.last_end.why))
      return &lane.last_end;
  return nullptr;
}

cluster_fault missing(const view::node& x) {
  cluster_fault made;
  const auto& end = x.link.of.front().last_end;
  made.name = "node_missing:" + x.name;
  made.lasts = milliseconds{5'000};
  made.details = {{"node", x.name}, {"address", x.address}};
  if (x.link.of.front().up && x.silent.count() < 0) {
    made.message = name_of(x)
                   + " is connected and has not begun to serve: it reads its "
                     "data, or waits for a majority";
    made.lasts = milliseconds{60'000};
    return made;
  }
  made.message = name_of(x) + " is missing";
  if (x.is_edge) {
    made.message += ": start it again, or remove this edge node with troupe "
                    "ctl cluster remove "
                    + x.name;
    return made;
  }
  if (x.link.of.front().up) {
    made.message +=
      ", although it is connected: it is stalled, reads its data, or has an "
      "empty data directory and waits for a majority. See its log, and whether "
      + x.address + " can be reached from here";
    return made;
  }
  if (!end.text.empty())
    made.message += " (" + end.text + ')';
  made.message += ": start it again, or see whether " + x.address
                  + " can be reached from here";
  return made;
}

cluster_fault slow_node_fault(const view::node& x) {
  return {"node_slow:" + x.name,
          name_of(x)
            + " answers much later than the other nodes. It leaves leadership "
              "to them, and its own clients are served slowly. Check its CPU "
              "limit and load, and its network for packet loss",
          {{"node", x.name}},
          milliseconds{0}};
}

/// The faults of a cluster that a recovery or a promotion has made.
std::vector<cluster_fault> faults_after_recovery(const view& now) {
  std::vector<cluster_fault> faults;
  const bool is_promoted = !now.promoted_node.empty();
  if (is_promoted)
    faults.push_back(
      {"site_promoted",
       "node " + now.promoted_node
         + " was promoted, and some shards still have fewer than three voters, "
           "so the loss of one node can stop them. The site's other nodes "
           "rejoin by themselves. Start those that are down, or add nodes with "
           "troupe ctl cluster join",
       {{"node", now.promoted_node}},
       milliseconds{0}});
  for (const auto& name : now.superseded_nodes) {
    const auto rejoins = [&](const view::node& member) {
      return member.name == name && member.site == now.sites.active;
    };
    if (is_promoted && std::any_of(now.nodes.begin(), now.nodes.end(), rejoins))
      continue;
    faults.push_back(
      {"superseded_node:" + name,
       "node " + name
         + " runs with data from before troupe ctl cluster recover or site "
           "promote, which may have messages that this cluster lacks. After a "
           "promotion, run troupe ctl site rejoin on it. Otherwise stop it, "
           "move its data directory away, run troupe ctl cluster join here "
           "(with --site if the cluster has sites; an edge node needs no "
           "join), and start it again",
       {{"node", name}},
       milliseconds{0}});
  }
  return faults;
}

/// Adds the faults of the configuration, with which the cluster still serves.
std::vector<cluster_fault> with_config_faults(std::vector<cluster_fault> faults,
                                              const view& now) {
  if (!now.superseded_by.empty())
    return faults;
  faults.append_range(content_faults_of(now));
  if (const auto drift = cluster::members::find_site_drift(now); !drift.empty())
    faults.push_back(
      {"site_drift",
       boost::algorithm::join(drift, "; ")
         + "; make the sites alike, and run troupe ctl site check",
       {},
       milliseconds{10'000}});
  if (now.may_found_alone)
    faults.push_back(
      {"site_not_listed",
       "cluster.nodes lists no node of the other site, so this node could "
       "found an empty cluster after its site has lost its disks; add those "
       "nodes, and restart this node",
       {},
       milliseconds{10'000}});
  return faults;
}

} // namespace

std::string name_of(const view::node& x) {
  return fmt::format("node {} \"{}\"", static_cast<std::uint64_t>(x.number),
                     x.name);
}

std::string name_shards(const std::vector<std::uint16_t>& all) {
  constexpr std::size_t most = 8;
  if (all.size() > most)
    return std::to_string(all.size()) + " shards";
  std::string text = all.size() == 1 ? "shard " : "shards ";
  for (std::size_t i = 0; i < all.size(); ++i)
    text += (i == 0                ? ""
             : i + 1 == all.size() ? " and "
                                   : ", ")
            + std::to_string(all[i]);
  return text;
}

std::string name_reporter(const std::string& by) {
  return (by.starts_with(base::reporting_connector_prefix)
            ? "the target of the "
            : "node ")
         + by;
}

cluster_fault superseded_fault(const std::string& by) {
  constexpr auto prefix = base::reporting_connector_prefix;
  const bool by_target = by.starts_with(prefix);
  cluster_fault fault{
    "cluster_superseded",
    "troupe ctl cluster recover or site promote has replaced this node's "
    "cluster, as "
      + name_reporter(by)
      + " reports. This node serves no clients, and its data is kept. "
        "After a promotion, run troupe ctl site rejoin on it. Otherwise stop "
        "it, move its data directory away, run troupe ctl cluster "
        "join on "
      + (by_target ? "a node of the recovered cluster" : "node " + by)
      + " (with --site if the cluster has sites; an edge node needs no join), "
        "and start it again. To keep the old cluster instead, stop all "
        "nodes, empty the data directories of the recovered cluster, delete "
        "the file superseded in those of the old one, and delete the fences "
        "in the exactly-once targets",
    {},
    milliseconds{0}};
  if (by_target)
    fault.details.emplace_back("connector", by.substr(prefix.size()));
  else
    fault.details.emplace_back("node", by);
  return fault;
}

std::vector<cluster_fault> faults_of(const view& now,
                                     milliseconds clock_differs) {
  if (!now.superseded_by.empty()) // all other faults follow from it
    return {superseded_fault(now.superseded_by)};
  auto all = faults_after_recovery(now);
  if (auto stall = cluster::members::describe_stall(now); !stall.empty())
    all.push_back(
      {"site_switch_stalled", std::move(stall), {}, milliseconds{0}});
  std::vector<std::uint16_t> leaderless;
  std::map<cluster::links::node_id,
           std::pair<std::vector<std::uint16_t>, milliseconds>>
    behind;
  for (const auto& x : now.shards) {
    if (!x.majority)
      leaderless.push_back(x.number);
    for (const auto& one : x.replicas)
      if (one.up && one.late >= far_behind && one.on != x.arriving) {
        auto& [shards, late] = behind[one.on];
        shards.push_back(x.number);
        late = std::max(late, one.late);
      }
  }
  if (!leaderless.empty()) {
    const auto up =
      std::count_if(now.nodes.begin(), now.nodes.end(), [](const auto& x) {
        return x.up && !x.is_edge && !x.is_standby;
      });
    const bool few = static_cast<std::size_t>(up) * 2 <= storing_nodes(now);
    all.push_back(
      {"shard_without_leader",
       name_shards(leaderless) + (leaderless.size() == 1 ? " has" : " have")
         + " no leader with a majority, as this node sees it: the affected "
           "messages and sessions wait"
         + (few ? ". Too few nodes are serving: start those that are missing, "
                  "with their data. If a majority has lost its data for good, "
                  "empty nodes cannot replace it: see troupe ctl cluster "
                  "recover --help"
                : ""),
       {{"shards", std::to_string(leaderless.size())}},
       milliseconds{3'000}});
  }
  const auto* self = now.find(now.here);
  const bool is_slow_here = self != nullptr && self->is_slow;
  for (const auto& x : now.nodes) {
    if (x.is_slow) // also while its reports are too late for it to be up
      all.push_back(slow_node_fault(x));
    if (auto fault = disk_fault_of(x)) {
      all.push_back(std::move(*fault));
      behind.erase(x.number);
    }
    if (x.here)
      continue;
    if (const auto* why = refusal_of(x)) {
      all.push_back(
        {"link_refused:" + x.name,
         "the link with " + name_of(x) + " is refused: " + why->text,
         {{"node", x.name},
          {"cause", std::string{cluster::links::name_of(why->why)}}},
         milliseconds{0}});
      continue;
    }
    if (!x.up) {
      all.push_back(missing(x));
      continue;
    }
    // A late report looks like a clock that is behind.
    if (!is_slow_here && !x.is_slow
        && std::chrono::abs(x.clock_ahead) > clock_differs)
      all.push_back(
        {"clock_differs:" + x.name,
         fmt::format(
           "the clock of {} is {:.1f} s {} this one: synchronize both with "
           "NTP. Messages and sessions expire by the cluster's "
           "time, but bans and certificates by each node's own clock",
           name_of(x), seconds(std::chrono::abs(x.clock_ahead)),
           x.clock_ahead.count() > 0 ? "ahead of" : "behind"),
         {{"node", x.name},
          {"seconds", fmt::format("{:+.1f}", seconds(x.clock_ahead))}},
         milliseconds{3'000}});
  }
  if (auto fault = under_replication_fault(now))
    all.push_back(std::move(*fault));
  for (const auto& [number, what] : behind) {
    const auto* x = now.find(number);
    if (x == nullptr)
      continue;
    all.push_back(
      {"replica_behind:" + x->name,
       fmt::format("{} is {:.0f} s behind in {}: it catches up by itself; if "
                   "the lag persists, its disk or CPU is too slow for the load",
                   name_of(*x), seconds(what.second), name_shards(what.first)),
       {{"node", x->name},
        {"seconds", fmt::format("{:.0f}", seconds(what.second))},
        {"shards", std::to_string(what.first.size())}},
       milliseconds{10'000}});
  }
  return all;
}

std::string why_cut_off(const view& now) {
  if (!now.superseded_by.empty())
    return superseded_fault(now.superseded_by).message;
  std::string missing;
  for (const auto& x : now.nodes)
    if (!x.up)
      missing += (missing.empty() ? "" : ", ") + name_of(x);
  const auto* self = now.find(now.here);
  return (self != nullptr && self->is_edge
            ? "it does not reach a leader with a majority for every shard"
            : "no majority of the cluster's nodes answers it")
         + (missing.empty() ? std::string{} : "; missing: " + missing);
}

std::string brokers_of(const view& now) {
  std::string names;
  for (const auto& x : now.nodes) {
    if (!x.up || x.is_standby)
      continue;
    if (names.empty() && !x.here)
      return {};
    names += (names.empty() ? "" : ",") + x.name;
  }
  return names;
}

std::vector<health_rules::finding>
cluster_rules::look(const view& now, milliseconds steady,
                    milliseconds clock_differs) {
  std::vector<health_rules::finding> made;
  std::map<std::string, found> still;
  for (auto& x : with_config_faults(faults_of(now, clock_differs), now)) {
    const auto before = all_.find(x.name);
    auto its = before == all_.end() ? found{steady} : before->second;
    its.told = its.told || steady - its.since >= x.lasts;
    if (its.told)
      made.push_back(
        {x.name, true, std::move(x.message), std::move(x.details)});
    still.emplace(std::move(x.name), its);
  }
  for (const auto& [name, x] : all_)
    if (x.told && !still.contains(name))
      made.push_back({name, false});
  all_ = std::move(still);
  return made;
}

} // namespace troupe::server
