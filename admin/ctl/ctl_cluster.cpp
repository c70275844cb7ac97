#include "admin/ctl/ctl_cluster.hpp"

#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/monitoring/cluster_rules.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace troupe::admin {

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
      {"last_end", one.last_end.text.empty() ? json::value(nullptr)
                                             : json::value(one.last_end.text)}};
  }
  made["links"] = std::move(lanes);
  return made;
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

std::string summary_of(const view& now) {
  const auto up = std::count_if(now.nodes.begin(), now.nodes.end(),
                                [](const auto& x) { return x.up; });
  const auto good = static_cast<std::size_t>(
    std::count_if(now.shards.begin(), now.shards.end(),
                  [](const auto& x) { return x.majority; }));
  return fmt::format(
    "{} of {} nodes; {}", up, now.nodes.size(),
    good == now.shards.size()
      ? std::string{"every shard has a leader and a majority"}
      : fmt::format("{} of {} shards have a leader and a majority", good,
                    now.shards.size()));
}

} // namespace

json::object describe(const view& now, std::int64_t wall_ms,
                      std::chrono::milliseconds clock_differs) {
  json::array nodes;
  for (const auto& x : now.nodes)
    nodes.push_back(cluster_object_of(x, wall_ms));
  json::array shards;
  for (const auto& x : now.shards)
    shards.push_back(cluster_object_of(now, x));
  json::array problems;
  for (const auto& x : server::faults_of(now, clock_differs))
    problems.push_back(json::object{{"name", x.name}, {"message", x.message}});
  return {{"node", name_or_null(now, now.here)},
          {"summary", summary_of(now)},
          {"problems", std::move(problems)},
          {"nodes", std::move(nodes)},
          {"shards", std::move(shards)}};
}

ctl_answer cluster_status(server::broker& of, const json::object&) {
  const auto now = of.cluster().view();
  if (!now)
    return ctl_failure{server::exit_failure,
                       "this node is alone: cluster.enable is false"};
  auto made = describe(*now, base::wall_ms(), of.settings().alarms.clock_jump);
  made["cluster"] = of.settings().cluster.name;
  return made;
}

// ---- for people ------------------------------------------------------------

namespace {

std::string print_lane(const json::object& node, std::string_view lane) {
  const auto* links = node.if_contains("links");
  if (links == nullptr)
    return "(here)";
  const auto& x = links->at(lane).as_object();
  if (!x.at("up").as_bool())
    return "down";
  auto text = fmt::format(
    "{:.1f} ms",
    static_cast<double>(server::number_in(x, "round_trip_us")) / 1e3);
  if (const auto waiting = server::number_in(x, "waiting_bytes"); waiting != 0)
    text += ", " + server::print_bytes(waiting) + " wait";
  return text;
}

/// `b 12 entries, 3 s; c down`
std::string print_lag(const json::object& shard) {
  std::string text;
  const auto add = [&](const json::object& x, const std::string& what) {
    text +=
      (text.empty() ? "" : "; ") + server::text_in(x, "node") + ' ' + what;
  };
  for (const auto& one : shard.at("replicas").as_array()) {
    const auto& x = one.as_object();
    const auto late = server::number_in(x, "late_ms") / 1'000;
    if (!x.at("up").as_bool())
      add(x, "down");
    else if (!x.at("voter").as_bool())
      add(x, "learns, " + server::text_in(x, "behind") + " entries behind");
    else if (late >= 3)
      add(x, server::text_in(x, "behind") + " entries behind, "
               + std::to_string(late) + " s");
  }
  return text;
}

} // namespace

std::string print_cluster_status(const json::value& answer) {
  const auto& x = answer.as_object();
  auto text = server::text_in(x, "summary") + '\n';
  for (const auto& one : x.at("problems").as_array())
    text += "! "
            + server::printable(server::text_in(one.as_object(), "message"))
            + '\n';
  std::map<std::string, std::size_t> leads;
  for (const auto& one : x.at("shards").as_array())
    ++leads[server::text_in(one.as_object(), "leader")];
  server::table nodes({"node", "number", "address", "up", "for", "leads",
                       "starts", "version", "consensus link", "bulk link"});
  for (const auto& one : x.at("nodes").as_array()) {
    const auto& node = one.as_object();
    const bool up = node.at("up").as_bool();
    nodes.add(
      {server::text_in(node, "node"), server::text_in(node, "number"),
       server::text_in(node, "address"), up ? "yes" : "no",
       up ? server::print_duration(server::number_in(node, "uptime")) : "",
       std::to_string(leads[server::text_in(node, "node")]),
       server::text_in(node, "starts"), server::text_in(node, "version"),
       print_lane(node, "consensus"), print_lane(node, "bulk")});
  }
  server::table shards(
    {"shard", "leader", "term", "applied", "majority", "behind"});
  for (const auto& one : x.at("shards").as_array()) {
    const auto& shard = one.as_object();
    const auto leader = server::text_in(shard, "leader");
    const bool led = !leader.empty(); // else nobody knows these figures
    shards.add({server::text_in(shard, "shard"), led ? leader : "none",
                led ? server::text_in(shard, "term") : "",
                led ? server::text_in(shard, "applied") : "",
                shard.at("majority").as_bool() ? "yes" : "no",
                print_lag(shard)});
  }
  return text + '\n' + nodes.text() + '\n' + shards.text();
}

} // namespace troupe::admin
