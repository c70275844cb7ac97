// Nodes, what they count, and their alarms.

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/cluster_fields.hpp"
#include "admin/operations/cluster/cluster_nodes.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node/cluster_history.hpp"
#include "admin/operations/node/node_reports.hpp"
#include "admin/operations/node/sampler.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/monitoring/alarm_history.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <charconv>
#include <map>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace nodes_routes {

constexpr api_field node_fields[] = {
  text("node", "The name of the node").must(),
  text("node_status", "running or stopped").must(),
  text("version", "The version of Troupe"),
  text("edition", "Present for compatibility with EMQX"),
  text("role",
       "core for a storing node and replicant for an edge node, as in EMQX"),
  integer("uptime", "Milliseconds"),
  integer("connections", "The number of sessions, including offline ones"),
  integer("live_connections", "Clients that are connected"),
  integer("cluster_sessions", "Sessions"),
  number("load1", "Load average of the machine"),
  number("load5", "Load average of the machine"),
  number("load15", "Load average of the machine"),
  integer("max_fds", "The limit on open files"),
  integer(
    "memory_total",
    "The machine's memory in bytes, or as text with http.emqx_memory_format")
    .or_text(),
  integer("memory_used", "The machine's used memory, in the same format")
    .or_text(),
  integer("process_used", "The resident memory of the process in bytes"),
  integer("disk_total",
          "The size of the data directory's file system in bytes"),
  integer("disk_free", "The free bytes of that file system"),
  text("disk_space",
       "low is below storage.low_space, and full below storage.full_space")
    .one_of("enough|low|full"),
  text("log_path", "The folder of log.file; empty: standard error"),
  text("reason", "Why the node does not answer"),
};

/// What each node says of itself; those that are silent have `reason`.
node_rows ask_figures(api_server& api, const api_request& request,
                      ops::report_kind kind = ops::report_kind::node) {
  return ask_all(api, request, ops::node_report{kind});
}

/// Removes what other routes show, and replaces bytes with text such as
/// `15.52G` if the setting asks for that.
void format_node(api_server& api, json::object& node) {
  for (const auto* key : {"counters", "stats", "rates"})
    node.erase(key);
  if (!api.on_control([](server::broker& broker) {
        return broker.settings().http.emqx_memory_format;
      }))
    return;
  for (const auto* key : {"memory_total", "memory_used"}) {
    const auto megabytes =
      static_cast<double>(server::number_in(node, key)) / (1 << 20);
    const bool large = megabytes > 1'024;
    char digits[32];
    auto* end = std::to_chars(digits, std::end(digits),
                              large ? megabytes / 1'024 : megabytes,
                              std::chars_format::fixed, 2)
                  .ptr;
    node[key] = std::string{digits, end} + (large ? 'G' : 'M');
  }
}

api_result list_nodes(api_server& api, const api_request& request) {
  auto all = ask_figures(api, request);
  if (all.failure)
    return to_api(*all.failure);
  for (auto& row : all.rows)
    format_node(api, row.as_object());
  for (auto& x : all.missing) {
    x.as_object()["node_status"] = "stopped";
    all.rows.push_back(std::move(x));
  }
  std::sort(all.rows.begin(), all.rows.end(),
            [](const json::value& a, const json::value& b) {
              return server::text_in(a.as_object(), "node")
                     < server::text_in(b.as_object(), "node");
            });
  return json::value(std::move(all.rows));
}

/// Runs an operation that returns one object on the node that the path names.
base::result<json::object>
find_node(api_server& api, const api_request& request,
          const operation& what = ops::node_report{}) {
  const auto& name = request.parameter("node");
  if (std::ranges::count(node_names(api), name) == 0)
    return ops::not_found("there is no node " + server::printable(name)
                          + "; GET /nodes lists all");
  auto one = ask_node_or_all(api, request, what, name);
  if (one.failure)
    return *one.failure;
  return std::move(one.rows.at(0).as_object());
}

api_result show_node(api_server& api, const api_request& request) {
  auto x = find_node(api, request);
  if (!x)
    return to_api(x.error());
  format_node(api, *x);
  return json::value(std::move(*x));
}

api_result node_metrics(api_server& api, const api_request& request) {
  auto x = find_node(api, request);
  return x ? api_result{std::move(x->at("counters"))} : to_api(x.error());
}
api_result node_stats(api_server& api, const api_request& request) {
  auto x = find_node(api, request);
  return x ? api_result{std::move(x->at("stats"))} : to_api(x.error());
}

api_result node_rates(api_server& api, const api_request& request) {
  auto x = find_node(api, request, ops::node_report{ops::report_kind::current});
  return x ? api_result{json::value(std::move(*x))} : to_api(x.error());
}

api_result node_links(api_server& api, const api_request& request) {
  json::array rows;
  auto status = find_node(api, request, ops::cluster_status{});
  // A conflict means that the node is not part of a cluster.
  if (!status && status.error().kind != base::error_kind::conflict)
    return to_api(status.error());
  if (status)
    for (const auto& x : status->at("nodes").as_array())
      if (const auto* channels = x.as_object().if_contains("links"))
        rows.push_back(json::object{{"node", x.at("node")},
                                    {"address", x.at("address")},
                                    {"up", x.at("up")},
                                    {"clock_ahead_ms", x.at("clock_ahead_ms")},
                                    {"channels", *channels}});
  return json::value(std::move(rows));
}

/// Adds the figures of a node to those of others. Each has the totals of what
/// is stored, which count once: of sessions only the connected ones are its
/// own.
void add_numbers(json::object& to, const json::object& from) {
  for (const auto& one : from) {
    const std::string key{one.key()};
    if (!one.value().is_number())
      continue;
    const auto name = key.ends_with(".count") || key.ends_with(".max")
                        ? key.substr(0, key.rfind('.'))
                        : key;
    auto more = server::number_in(from, key);
    if (to.contains(key)) {
      if (name == "retained" || name == "retained_msg_count"
          || name == "delayed")
        continue;
      if (name == "connections" || name == "sessions"
          || name == "cluster_sessions")
        more =
          server::number_in(from, "live_connections" + key.substr(name.size()));
    }
    to[key] = server::number_in(to, key) + more;
  }
}

/// One part of what nodes say: of each, or the sums.
api_result part_of_all(api_server& api, const api_request& request,
                       std::string_view part) {
  auto all = ask_figures(api, request);
  if (all.failure)
    return to_api(*all.failure);
  const bool sums = request.parameter("aggregate") == "true";
  json::array rows;
  json::object sum;
  for (auto& x : all.rows) {
    auto& its = x.as_object().at(part).as_object();
    if (sums) {
      add_numbers(sum, its);
      continue;
    }
    its["node"] = x.at("node");
    rows.push_back(std::move(its));
  }
  return naming_missing(
    sums ? json::value(std::move(sum)) : json::value(std::move(rows)), all);
}
api_result all_metrics_of(api_server& api, const api_request& request) {
  return part_of_all(api, request, "counters");
}
api_result all_stats(api_server& api, const api_request& request) {
  return part_of_all(api, request, "stats");
}

api_result monitor_current(api_server& api, const api_request& request) {
  const auto all = ask_figures(api, request, ops::report_kind::current);
  if (all.failure)
    return to_api(*all.failure);
  json::object sum;
  for (const auto& x : all.rows)
    add_numbers(sum, x.as_object());
  return naming_missing(json::value(std::move(sum)), all);
}

api_result monitor_samples(api_server& api, const api_request& request) {
  const std::uint64_t seconds = request.number("latest", 3'600);
  const auto totals =
    ask_all(api, request, ops::node_report{ops::report_kind::totals, seconds});
  const auto all =
    ask_all(api, request,
            ops::node_report{ops::report_kind::samples,
                             totals.rows.empty()
                               ? seconds
                               : std::min(seconds, sampler::uncollected_s)});
  if (all.failure)
    return to_api(*all.failure);
  cluster_history merged;
  merged.add_totals(totals.rows);
  merged.add_samples(all.rows);
  auto rows = merged.totals(0);
  for (auto& row : rows)
    row.as_object().erase("nodes");
  return naming_missing(json::value(std::move(rows)), all);
}

api_result sessions_count(api_server& api, const api_request& request) {
  auto all = monitor_current(api, request);
  if (all.status == 200)
    all.body = server::number_in(all.body->as_object(), "connections");
  return all;
}

api_result list_alarms(api_server& api, const api_request& request) {
  const ops::list_alarms list{request.parameter("activated") == "false"};
  // Each node has the ended alarms of all nodes.
  auto all = ask_node_or_all(api, request, list,
                             list.history ? api.node().options().name : "");
  for (auto& row : all.rows) {
    auto& x = row.as_object();
    const auto from = base::read_time(server::text_in(x, "activate_at"));
    const auto to = base::read_time(server::text_in(x, "deactivate_at"));
    x["duration"] =
      to.value_or(base::wall_ms()) - from.value_or(base::wall_ms());
  }
  return page_of_all(std::move(all), request);
}

api_result forget_alarms(api_server& api, const api_request& /*request*/) {
  return server::clear_ended_alarms(api.node().shared(), base::wall_ms())
           ? api_result::nothing()
           : to_api(ops::no_majority());
}

api_result end_alarm(api_server& api, const api_request& request) {
  const auto name = server::text_in(request.body.as_object(), "name");
  const auto said = ask_all(api, request, ops::end_alarm{name});
  if (said.failure)
    return to_api(*said.failure);
  const bool ended =
    std::any_of(said.rows.begin(), said.rows.end(),
                [](const auto& x) { return x.at("ended").as_bool(); });
  return ended ? api_result::nothing()
               : to_api(absent_from(
                   said,
                   "there is no alarm " + server::printable(name)
                     + " that is active; GET /alarms lists the active alarms"));
}

constexpr api_field sample_fields[] = {
  integer("time_stamp", "Milliseconds since 1970").must(),
  integer("connections", "The number of sessions, including offline ones"),
  integer("live_connections", "Clients that are connected"),
  integer("subscriptions", "The subscriptions of connected clients"),
  integer("topics", "Topic filters"),
  integer("received", "Messages since the previous sample"),
  integer("sent", "Messages since the previous sample"),
  integer("dropped", "Messages since the previous sample"),
  integer("cpu_ms", "The CPU time of all nodes since the previous sample"),
  integer("acknowledged_us", "The slowest node's p99 from PUBLISH to PUBACK"),
  integer("whole_us", "The slowest node's p99 from PUBLISH to delivery"),
  integer("gate_us", "The slowest node's p99 of admission control"),
  integer("proposal_us", "The slowest node's p99 until a proposal"),
  integer("replication_us", "The slowest node's p99 from proposal to commit"),
  integer("sync_us", "The slowest node's p99 of a sync of the log"),
  integer("queue_us", "The slowest node's p99 in queues and backlogs"),
  integer("written_us", "The slowest node's p99 of the write to a socket"),
  text("slowest_stage", "gate, proposal, replication, sync, queue or written; "
                        "absent without messages"),
};
constexpr api_field current_fields[] = {
  text("node", "The name of the node; only when one node is shown"),
  integer("connections", "The number of sessions, including offline ones")
    .must(),
  integer("live_connections", "Clients that are connected").must(),
  integer("subscriptions", "The subscriptions of connected clients"),
  integer("topics", "Topic filters"),
  integer("retained_msg_count", "Retained messages"),
  integer("received_msg_rate", "Messages per second").must(),
  integer("sent_msg_rate", "Messages per second").must(),
  integer("dropped_msg_rate", "Messages per second").must(),
};
constexpr api_field link_fields[] = {
  text("node", "The node at the other end of the link").must(),
  text("address", "The cluster address of that node").must(),
  boolean("up", "Whether that node was heard within the last seconds").must(),
  cluster_schema::clock_ahead,
  object("channels", "The connections of the link", cluster_schema::link_fields)
    .must(),
};
constexpr api_field alarm_fields[] = {
  text("name", "The name of the alarm").must(),
  text("message", "The explanation of the alarm").must(),
  any("details", "Further values that describe the alarm, by name"),
  text("node", "The node that raised the alarm"),
  text("activate_at", "When the alarm was raised").must(),
  text("deactivate_at", "When the alarm ended").or_null(),
  integer("duration", "Milliseconds"),
};

constexpr api_field aggregate[] = {
  boolean("aggregate", "true returns sums instead of a row for each node")};
constexpr api_field since[] = {
  integer("latest", "How many seconds to go back; 3600 by default")
    .in(1, 86'400)};
constexpr api_field count_since[] = {
  integer("since", "Ignored; only current sessions are counted")};
constexpr api_field alarm_parameters[] = {
  page_parameter, limit_parameter,
  boolean("activated", "false lists the alarms that have ended")};

constexpr api_outcome nodes[] = {
  {200, "All nodes", object(node_fields).many()}};
constexpr api_outcome node[] = {{200, "The node", object(node_fields)},
                                {404, "The cluster has no such node"},
                                {503, "The node does not answer"}};
constexpr api_outcome numbers[] = {{200, "Numbers by name", any({}, "")}};
constexpr api_outcome numbers_or_none[] = {
  {200, "Numbers by name", any({}, "")},
  {404, "The cluster has no such node"},
  {503, "The node does not answer"}};
constexpr api_outcome samples[] = {
  {200, "One sample for every ten seconds", object(sample_fields).many()}};
constexpr api_outcome current[] = {
  {200, "All nodes together", object(current_fields)}};
constexpr api_outcome current_of_node[] = {
  {200, "The rates and counts of the node", object(current_fields)},
  {404, "The cluster has no such node"},
  {503, "The node does not answer"}};
constexpr api_outcome links_of_node[] = {
  {200, "A row for each other node; empty without a cluster",
   object(link_fields).many()},
  {404, "The cluster has no such node"},
  {503, "The node does not answer"}};
constexpr api_outcome count[] = {
  {200, "The number of sessions", integer({}, "")}};
constexpr api_outcome forgotten[] = {
  {204, "The history is empty; active alarms remain"}};
constexpr api_field ended_fields[] = {
  text("name", "The name of the alarm").must()};
constexpr api_field ended_body = object(ended_fields);
constexpr api_outcome ended[] = {
  {204, "The alarm has ended; it is raised again if its cause returns"},
  {404, "There is no such alarm"}};
constexpr api_outcome alarm_page[] = {{200, "Alarms", page_of(alarm_fields)}};

constexpr api_call lenient_get(std::string_view path, std::string_view summary,
                               api_patient answer,
                               std::span<const api_outcome> with,
                               std::span<const api_field> parameters = {}) {
  return {.method = api_method::get,
          .path = path,
          .summary = summary,
          .access = api_access::read,
          .answer = answer,
          .parameters = parameters,
          .outcomes = with,
          .strictness = api_strictness::lenient};
}

constexpr api_call calls[] = {
  lenient_get("/nodes", "List the nodes", &list_nodes, nodes),
  in_pool(api_pool::lookups,
          lenient_get("/nodes/{node}", "Show a node", &show_node, node)),
  in_pool(api_pool::lookups,
          lenient_get("/nodes/{node}/metrics", "Show the counters of a node",
                      &node_metrics, numbers_or_none)),
  in_pool(
    api_pool::lookups,
    lenient_get(
      "/nodes/{node}/stats",
      "Show a node's numbers of clients, subscriptions and stored messages",
      &node_stats, numbers_or_none)),
  in_pool(api_pool::lookups,
          lenient_get("/nodes/{node}/links",
                      "List the links from a node to the other nodes",
                      &node_links, links_of_node)),
  in_scope(route_scope::monitoring,
           lenient_get("/metrics", "Show the counters of all nodes",
                       &all_metrics_of, numbers, aggregate)),
  in_scope(
    route_scope::monitoring,
    lenient_get(
      "/stats",
      "Show the numbers of clients, subscriptions and stored messages of all "
      "nodes",
      &all_stats, numbers, aggregate)),
  in_scope(route_scope::monitoring,
           lenient_get("/monitor", "Show the history of messages and clients",
                       &monitor_samples, samples, since)),
  in_scope(route_scope::monitoring,
           lenient_get("/monitor_current",
                       "Show the current message rates and clients",
                       &monitor_current, current)),
  in_pool(
    api_pool::lookups,
    in_scope(route_scope::monitoring,
             lenient_get("/monitor_current/nodes/{node}",
                         "Show the current message rates and clients of a node",
                         &node_rates, current_of_node))),
  in_scope(route_scope::connections,
           lenient_get("/sessions_count", "Count sessions", &sessions_count,
                       count, count_since)),
  {.method = api_method::get,
   .path = "/alarms",
   .summary = "List alarms",
   .access = api_access::read,
   .answer = &list_alarms,
   .parameters = alarm_parameters,
   .outcomes = alarm_page,
   .scope = route_scope::monitoring,
   .redaction = api_redaction::redacted,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/alarms",
   .summary = "Clear the history of alarms",
   .access = api_access::change,
   .answer = &forget_alarms,
   .outcomes = forgotten,
   .scope = route_scope::monitoring,
   .redaction = api_redaction::redacted},
  {.method = api_method::post,
   .path = "/alarms/force_deactivate",
   .summary = "End an alarm",
   .access = api_access::change,
   .answer = &end_alarm,
   .outcomes = ended,
   .body = &ended_body,
   .scope = route_scope::monitoring,
   .strictness = api_strictness::lenient},
};

} // namespace nodes_routes
} // namespace

std::span<const api_call> node_calls() { return nodes_routes::calls; }

} // namespace troupe::admin
