#include "admin/ctl/ctl_placement.hpp"

#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

base::result<ops::set_replicas> read_replicas(const json::object& with) {
  const auto text = server::text_in(with, "replicas");
  if (text == "all")
    return ops::set_replicas{0};
  auto request = read_fields<ops::set_replicas>(with);
  if (!request || request->replicas == 0)
    return ops::invalid(
      ops::in_quotes(text)
      + " is not a number of replicas: choose 3, 5, 7 or all");
  return request;
}

base::result<ops::set_leader_zones>
read_leader_zones(const json::object& with) {
  const auto text = server::text_in(with, "zones");
  if (text.empty())
    return ops::invalid(
      "name the leader zones, such as 'A,B;C' or none; troupe ctl cluster "
      "status shows the current rank of each zone");
  return ops::set_leader_zones{text == "none" ? std::string{} : text};
}

std::string print_node_names(const json::value& names) {
  std::string text;
  for (const auto& name : names.as_array())
    text += (text.empty() ? "" : ", ") + std::string{name.as_string().c_str()};
  return text;
}

std::string print_moves(const json::object& summary,
                        const json::array& warnings) {
  auto text = server::text_in(summary, "text") + '\n';
  for (const auto& warning : warnings)
    text += "warning: "
            + server::printable(server::text_in(warning.as_object(), "message"))
            + '\n';
  const auto& moves = summary.at("moves").as_array();
  if (moves.empty())
    return text;
  server::table rows({"moving shard", "from", "to", "copied"});
  for (const auto& one : moves) {
    const auto& move = one.as_object();
    const auto target = server::text_in(move, "to");
    rows.add({server::text_in(move, "shard"), print_node_names(move.at("from")),
              target,
              target.empty()
                ? std::string{}
                : server::print_bytes(server::number_in(move, "bytes"))});
  }
  return text + '\n' + rows.text();
}

std::string print_zones(const json::object& reply) {
  const auto* zones = reply.if_contains("zones"); // A starting node has none.
  if (zones == nullptr || zones->as_array().empty())
    return {};
  server::table rows(
    {"zone", "nodes", "rank", "leads", "the cluster survives its loss"});
  for (const auto& one : zones->as_array()) {
    const auto& zone = one.as_object();
    const auto dependent = server::number_in(zone, "dependent_shards");
    auto verdict = "no, " + std::to_string(dependent)
                   + (dependent == 1 ? " shard needs it" : " shards need it");
    if (dependent == 0)
      verdict = "yes";
    const auto name = server::text_in(zone, "zone");
    rows.add({name.empty() ? std::string{"(no zone)"} : name,
              print_node_names(zone.at("nodes")), server::text_in(zone, "rank"),
              server::text_in(zone, "leaders"), verdict});
  }
  return '\n' + rows.text();
}

std::string print_placement(const json::value& answer) {
  const auto& reply = answer.as_object();
  server::table nodes(
    {"node", "role", "zone", "up", "replicas", "leads", "CPU %"});
  for (const auto& one : reply.at("nodes").as_array()) {
    const auto& node = one.as_object();
    nodes.add(
      {server::text_in(node, "node"),
       server::text_in(node, "role")
         + (node.at("leaving").as_bool() ? ", leaving" : ""),
       server::text_in(node, "zone"), node.at("up").as_bool() ? "yes" : "no",
       server::text_in(node, "replicas"), server::text_in(node, "leaders"),
       server::text_in(node, "cpu_percent")});
  }
  server::table shards({"shard", "leader", "placed on"});
  for (const auto& one : reply.at("shards").as_array()) {
    const auto& group = one.as_object();
    const auto leader = server::text_in(group, "leader");
    shards.add({server::text_in(group, "shard"),
                leader.empty() ? "none" : leader,
                print_node_names(group.at("placed_on"))});
  }
  return print_moves(reply, reply.at("warnings").as_array()) + '\n'
         + nodes.text() + print_zones(reply) + '\n' + shards.text();
}

} // namespace troupe::admin
