#include "admin/operations/cluster/cluster_nodes.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/cluster/drain.hpp"
#include "admin/operations/cluster/replica_placement.hpp"
#include "admin/operations/cluster/shard_split.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/wall_time.hpp"
#include "config/cluster_nodes.hpp"
#include "server/broker.hpp"
#include "server/membership/placement_checks.hpp"
#include "server/monitoring/cluster_rules.hpp"
#include "server/text/json_fields.hpp"
#include "server/upgrade/upgrade_monitoring.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

using view = cluster::members::cluster_view;

std::uint64_t number_of(cluster::links::node_id x) {
  return static_cast<std::uint64_t>(x);
}

json::value name_or_null(const view& now, cluster::links::node_id x) {
  const auto* its = now.find(x);
  return its == nullptr ? json::value(nullptr) : json::value(its->name);
}

json::value cluster_object_of(const cluster::members::disk_report& disk) {
  return json::object{
    {"state", std::string{cluster::members::name_of(disk.state)}},
    {"suspended", disk.suspended},
    {"write_latency_us", disk.write_latency.count()},
    {"free_bytes", disk.free_bytes},
    {"directory", disk.directory}};
}

json::object cluster_object_of(const view::node& x, std::int64_t wall_ms) {
  json::object made{{"node", x.name},
                    {"number", number_of(x.number)},
                    {"address", x.address},
                    {"here", x.here},
                    {"up", x.up},
                    {"starts", x.starts},
                    {"version", x.says.version},
                    {"since", nullptr},
                    {"uptime", nullptr}};
  if (x.says.started_ms != 0) {
    made["since"] = base::print_time(x.says.started_ms);
    if (x.up)
      made["uptime"] = std::max<std::int64_t>(
        0, (wall_ms + x.clock_ahead.count() - x.says.started_ms) / 1'000);
  }
  made["disk"] = x.up ? cluster_object_of(x.says.disk) : json::value(nullptr);
  if (x.here)
    return made;
  made["clock_ahead_ms"] =
    x.up ? json::value(x.clock_ahead.count()) : json::value(nullptr);
  json::object lanes;
  for (std::size_t i = 0; i < cluster::links::lanes; ++i) {
    const auto& one = x.link.of[i];
    lanes[cluster::links::name_of(static_cast<cluster::links::lane>(i))] = {
      {"up", one.up},
      {"round_trip_us", one.round_trip.count()},
      {"waiting_bytes", one.waiting},
      {"connections", one.connections},
      {"last_end", text_or_null(one.last_end.text)}};
  }
  made["links"] = std::move(lanes);
  return made;
}

/// The names of the nodes whose reports reach `x`; none while `x` is down.
json::array nodes_heard_by(const view& now, const view::node& x) {
  json::array names;
  if (x.up)
    for (const auto number : x.says.hears)
      if (const auto* other = now.find(number); other != nullptr && other != &x)
        names.emplace_back(other->name);
  return names;
}

json::object cluster_object_of(const view& now, const view::shard& x) {
  json::array replicas;
  for (const auto& one : x.replicas)
    replicas.push_back(json::object{{"node", name_or_null(now, one.on)},
                                    {"up", one.up},
                                    {"voter", one.votes},
                                    {"follows", one.follows},
                                    {"applied", one.applied},
                                    {"behind", one.behind},
                                    {"late_ms", one.late.count()}});
  return {{"shard", x.number},      {"leader", name_or_null(now, x.leader)},
          {"term", x.term},         {"applied", x.applied},
          {"majority", x.majority}, {"replicas", std::move(replicas)}};
}

/// The shards that serve with fewer voters than they are going to have. A node
/// that is down counts as a voter, because it is reported as missing.
std::vector<std::uint16_t> shards_lacking_voters(const view& now) {
  auto wanted = server::storing_nodes(now);
  if (now.replicas != 0)
    wanted = std::min<std::size_t>(wanted, now.replicas);
  std::vector<std::uint16_t> shards;
  for (const auto& group : now.shards) {
    std::size_t voters = 0;
    for (const auto& node : now.nodes) {
      const bool votes =
        std::any_of(group.replicas.begin(), group.replicas.end(),
                    [&](const view::replica& replica) {
                      return replica.on == node.number && replica.votes;
                    });
      if (now.is_placed_on(group, node) && (votes || !node.up))
        ++voters;
    }
    if (group.majority && voters < wanted)
      shards.push_back(group.number);
  }
  return shards;
}

/// For example ` (c does not vote in every shard)`, or nothing.
std::string learners_of(const view& now) {
  std::vector<std::string> names;
  for (const auto& node : now.nodes)
    if (const auto& all = node.says.replicas;
        node.up
        && std::any_of(all.begin(), all.end(), [&](const auto& replica) {
             const auto* group = now.find_shard(replica.shard);
             return !replica.votes && group != nullptr && !group->is_moving()
                    && now.is_placed_on(*group, node);
           }))
      names.push_back(node.name);
  if (names.empty()) // A replica that a move adds may have no node yet.
    return shards_lacking_voters(now).empty() ? ""
                                              : " (replicas are being added)";
  return fmt::format(" ({} {} not vote in every shard)", fmt::join(names, ", "),
                     names.size() == 1 ? "does" : "do");
}

std::string summary_of(const view& now) {
  const auto up = std::count_if(now.nodes.begin(), now.nodes.end(),
                                [](const auto& x) { return x.up; });
  const auto good = static_cast<std::size_t>(
    std::count_if(now.shards.begin(), now.shards.end(),
                  [](const auto& x) { return x.majority; }));
  return fmt::format(
    "{} of {} nodes{}; {}", up, now.nodes.size(), learners_of(now),
    good == now.shards.size()
      ? std::string{"every shard has a leader and a majority"}
      : fmt::format("{} of {} shards have a leader and a majority", good,
                    now.shards.size()));
}

/// The membership reports a refusal by an exception.
template <class F>
operation_result change_members(const operation_context& context, F change) {
  try {
    return change();
  } catch (const std::exception& refusal) {
    return context.node.shared().cut_off.load() ? unavailable(refusal.what())
                                                : conflict(refusal.what());
  }
}

/// Whether the node runs, and most of the other storing nodes do.
bool can_drain_and_leave(const view& now, const std::string& name) {
  bool runs = false;
  std::size_t others = 0;
  std::size_t others_running = 0;
  for (const auto& node : now.nodes) {
    const bool serves = (node.here || node.up) && node.says.disk.is_usable();
    if (node.name == name) {
      runs = serves && !node.is_standby;
    } else if (!node.is_edge && !node.is_standby) {
      ++others;
      others_running += serves ? 1U : 0U;
    }
  }
  return runs && others_running * 2 > others;
}

json::value progress(bool done, const std::string& text) {
  return json::object{{"done", done}, {"text", text}};
}

} // namespace

json::object describe(const view& now, std::int64_t wall_ms,
                      std::chrono::milliseconds clock_differs) {
  json::array nodes;
  for (const auto& x : now.nodes) {
    auto row = cluster_object_of(x, wall_ms);
    row["hears"] = nodes_heard_by(now, x);
    nodes.push_back(std::move(row));
  }
  json::array shards;
  for (const auto& x : now.shards)
    shards.push_back(cluster_object_of(now, x));
  json::array problems;
  for (const auto& x : server::faults_of(now, clock_differs))
    problems.push_back(json::object{{"name", x.name}, {"message", x.message}});
  // This is no alarm, because it is a normal step after a join.
  if (const auto lacking = shards_lacking_voters(now);
      !lacking.empty() && now.superseded_by.empty()) {
    const auto message = "replicas are still being added to "
                         + server::name_shards(lacking)
                         + ", so the cluster tolerates fewer failures: wait "
                           "before you stop a node";
    problems.push_back(
      json::object{{"name", "replicas_pending"}, {"message", message}});
  }
  json::object status{{"node", name_or_null(now, now.here)},
                      {"summary", summary_of(now)},
                      {"problems", std::move(problems)},
                      {"nodes", std::move(nodes)},
                      {"shards", std::move(shards)}};
  add_placement(status, now);
  return status;
}

operation_result cluster_status::run(const control_context& context) const {
  const auto now = context.broker.cluster().view();
  if (!now)
    return conflict("this node is not in a cluster (cluster.enable is false); "
                    "troupe ctl status describes a single node");
  const auto& settings = context.broker.settings();
  auto status = describe(*now, base::wall_ms(), settings.alarms.clock_jump);
  status["cluster"] = settings.cluster.name;
  const auto& shared = context.node.shared();
  status["cluster_version"] = actors::read_version_record(shared).active;
  if (const auto alarm = server::verification_alarm(shared); alarm.active)
    status["problems"].as_array().push_back(
      json::object{{"name", alarm.name}, {"message", alarm.message}});
  if (const auto text = describe_running_split(context.broker); !text.empty())
    status["problems"].as_array().push_back(
      json::object{{"name", "split_running"}, {"message", text}});
  return json::value(std::move(status));
}

operation_result join_node::run(const control_context& context) const {
  const auto text = std::to_string(number) + ' ' + name + ' ' + address;
  const auto member = config::read_cluster_node(text);
  if (!member)
    return invalid(
      server::printable(text)
      + " does not describe a node; give its number (1 to "
        "4095), its name and its address, such as 4 d 192.0.2.4:7883");
  return change_members(context, [&] {
    context.broker.cluster().join_node(*member, site);
    return progress(
      true, "node " + member->name
              + " may join. Start it with an empty data directory. A former "
                "member may keep a cluster.nodes that lists the running nodes. "
                "For a new node, list the other nodes first and then "
              + text + "; troupe ctl cluster status shows its progress");
  });
}

std::string join_node::log_text() const {
  return std::to_string(number) + ' ' + log_word(name) + ' ' + log_word(address)
         + (site.empty() ? "" : ' ' + log_word(site));
}

operation_result remove_node::run(const operation_context& context) const {
  std::string warning;
  bool is_edge = false;
  const auto reply = [&](bool done) {
    if (is_edge)
      return progress(done,
                      "node " + server::printable(name)
                        + " is removed; its process exits, and as an edge node "
                          "it enters again if it is started again");
    return progress(done,
                    "node " + server::printable(name)
                      + (done ? " is removed; its process exits, and the other "
                                "nodes refuse it from now on"
                              : " is leaving; troupe ctl cluster status lists "
                                "it until it has no replica left")
                      + warning);
  };
  if (name == context.node.options().name
      && context.node.shared().drain.removed.load())
    return reply(true);
  auto& runner = *context.services.runner;
  const auto now = runner.on_control(
    [](server::broker& broker) { return broker.cluster().view(); });
  is_edge =
    now
    && std::any_of(now->nodes.begin(), now->nodes.end(), [&](const auto& node) {
         return node.name == name && node.is_edge;
       });
  if (now && !context.node.shared().cut_off.load()) {
    if (const auto allowed = server::check_removal(*now, name); !allowed)
      return allowed.error();
    warning = server::removal_warning(*now, name);
  }
  // Sessions can move only while the node still has its replicas.
  if (now && can_drain_and_leave(*now, name))
    if (const auto drain = drain_for_removal(context, name)) {
      if (!*drain)
        return drain->error();
      return progress(false, server::text_in((*drain)->as_object(), "text")
                               + "; the removal continues by itself");
    }
  return runner.on_control([&](server::broker& broker) {
    return change_members(
      context, [&] { return reply(broker.cluster().remove_node(name)); });
  });
}

std::string remove_node::log_text() const { return log_word(name); }

operation_result
transfer_leadership::run(const control_context& context) const {
  return change_members(context, [&] {
    const bool done = context.broker.cluster().let_lead(name, back);
    if (back)
      return progress(true, "node " + server::printable(name)
                              + " may lead shards again");
    return progress(
      done, "node " + server::printable(name)
              + (done ? " leads no shard, and will not lead one until it "
                        "restarts; it can be stopped"
                      : " still leads shards, because no other replica has "
                        "caught up yet; see troupe ctl cluster status"));
  });
}

operation_list cluster_operations() {
  return entries_of<cluster_status, join_node, remove_node,
                    transfer_leadership>;
}

} // namespace troupe::admin::ops
