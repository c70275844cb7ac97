#include "admin/ctl/ctl_cluster.hpp"

#include "admin/ctl/ctl_placement.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <map>
#include <thread>

namespace troupe::admin {

namespace json = boost::json;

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

/// `ok`, or `full, suspended`
std::string print_disk_state(const json::object& node) {
  const auto* disk = node.if_contains("disk");
  if (disk == nullptr || !disk->is_object())
    return {};
  return server::text_in(disk->as_object(), "state")
         + (disk->at("suspended").as_bool() ? ", suspended" : "");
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
                       "starts", "version", "consensus link", "bulk link",
                       "disk", "role", "zone", "replicas"});
  for (const auto& one : x.at("nodes").as_array()) {
    const auto& node = one.as_object();
    const bool up = node.at("up").as_bool();
    nodes.add(
      {server::text_in(node, "node"), server::text_in(node, "number"),
       server::text_in(node, "address"), up ? "yes" : "no",
       up ? server::print_duration(server::number_in(node, "uptime")) : "",
       std::to_string(leads[server::text_in(node, "node")]),
       server::text_in(node, "starts"), server::text_in(node, "version"),
       print_lane(node, "consensus"), print_lane(node, "bulk"),
       print_disk_state(node), server::text_in(node, "role"),
       server::text_in(node, "zone"), server::text_in(node, "replicas")});
  }
  server::table shards(
    {"shard", "leader", "term", "applied", "majority", "placed on", "behind"});
  for (const auto& one : x.at("shards").as_array()) {
    const auto& shard = one.as_object();
    const auto leader = server::text_in(shard, "leader");
    const bool led = !leader.empty(); // else nobody knows these figures
    shards.add({server::text_in(shard, "shard"), led ? leader : "none",
                led ? server::text_in(shard, "term") : "",
                led ? server::text_in(shard, "applied") : "",
                shard.at("majority").as_bool() ? "yes" : "no",
                shard.contains("placed_on")
                  ? print_node_names(shard.at("placed_on"))
                  : std::string{},
                print_lag(shard)});
  }
  text += '\n' + nodes.text() + print_zones(x) + '\n' + shards.text();
  // A node that is starting reports no placement.
  if (!x.contains("placement"))
    return text;
  return text + '\n'
         + print_moves(x.at("placement").as_object(),
                       x.at("warnings").as_array());
}

int see_to_end(const ctl_exchange& ask, const json::object& with,
               bool as_json) {
  constexpr std::chrono::seconds patience{20};
  const auto until = std::chrono::steady_clock::now() + patience;
  for (bool has_begun = false;; has_begun = true) {
    auto answer = ask(with);
    if (const auto* why = std::get_if<ctl_failure>(&answer)) {
      // The cluster forgets an edge node that has left, and cannot confirm it.
      if (!has_begun || !why->text.starts_with("there is no node"))
        return tell_failure(*why);
      answer = json::value(json::object{
        {"done", true}, {"text", "the node is removed; its process exits"}});
    }
    const auto& got = std::get<json::value>(answer);
    const auto* its = got.if_object();
    const auto* done = its == nullptr ? nullptr : its->if_contains("done");
    const bool ended = done != nullptr && *done == true;
    if (!ended && std::chrono::steady_clock::now() < until) {
      std::this_thread::sleep_for(std::chrono::milliseconds{250});
      continue;
    }
    const auto text =
      as_json ? json::serialize(got) + '\n' : print_cluster_change(got);
    std::fputs(text.c_str(), stdout);
    return ended ? server::exit_success : server::exit_unavailable;
  }
}

std::string print_cluster_change(const json::value& answer) {
  return server::text_in(answer.as_object(), "text") + '\n';
}

} // namespace troupe::admin
