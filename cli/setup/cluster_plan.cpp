#include "cli/setup/cluster_plan.hpp"

#include "base/ascii.hpp"
#include "cli/setup/node_argument.hpp"
#include "config/cluster_nodes.hpp"
#include "config/load.hpp"
#include "config/text.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace troupe::cli {

namespace {

using planned_nodes = std::vector<planned_node>;

base::error invalid_plan(std::string why) {
  return {base::error_kind::invalid, std::move(why)};
}

/// Certificates compare names without case.
bool is_same_name(const std::string& a, const std::string& b) {
  return base::equal_ignoring_case(a, b);
}

bool share_machine(const planned_node& a, const planned_node& b) {
  return (!a.host.empty() && a.host == b.host)
         || (is_loopback_host(a.host) && is_loopback_host(b.host));
}

/// Other machines may know a node under an address that it does not have itself
/// (NAT), so it listens on all addresses unless the cluster is on loopback.
std::string bind_of(const planned_node& node, bool ipv6) {
  if (node.is_edge())
    return "127.0.0.1:0"; // no node connects to it
  const bool is_ip = config::read_address(node.address()).has_value();
  const bool is_v6 = is_ip ? node.host.starts_with('[') : ipv6;
  const auto port = ':' + std::to_string(node.port);
  if (!is_loopback_host(node.host))
    return (is_v6 ? "[::]" : "0.0.0.0") + port;
  return is_ip ? node.address() : (is_v6 ? "[::1]" : "127.0.0.1") + port;
}

std::uint32_t next_node_number(const planned_nodes& nodes, bool is_edge) {
  auto number = is_edge ? config::first_edge_number : 1;
  while (std::ranges::count(nodes, number, &planned_node::number) != 0)
    ++number;
  return number;
}

/// @param first_new  the index of the first node of this command. An earlier
///                   node without a certificate was revoked, and is not in the
///                   way of a node that takes over its address.
base::result<void> check_conflicts(const planned_node& node,
                                   const planned_nodes& nodes,
                                   std::size_t first_new) {
  if (is_same_name(node.name, "ca"))
    return invalid_plan("the name is that of the CA's folder: choose another");
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const auto& other = nodes[i];
    if (is_same_name(node.name, other.name))
      return invalid_plan(
        "there is a node " + other.name + " already: choose another name"
        + (i < first_new ? ", or get a new folder with troupe setup renew"
                         : ""));
    if (i < first_new && other.certificates.empty())
      continue;
    if (!node.is_edge()
        && (node.address() == other.address()
            || (share_machine(node, other)
                && (node.bind == other.bind || node.port == other.mqtt_port
                    || node.port == other.http_port))))
      return invalid_plan(fmt::format(
        "node {} has port {} on that host: give this node another port, as in "
        "{}={}:PORT",
        other.name, node.port, node.name, node.host));
    if (!node.is_edge() && !other.is_edge()
        && is_loopback_host(node.host) != is_loopback_host(other.host))
      return invalid_plan(fmt::format(
        "node {} is at {}, and other machines cannot reach a loopback address: "
        "give such an address to all nodes or to none",
        other.name, other.host));
  }
  return {};
}

base::result<void> choose_ports(planned_node& node, const planned_nodes& nodes,
                                const node_request& request) {
  std::set<unsigned> taken{node.port};
  for (const auto& other : nodes)
    if (share_machine(node, other))
      taken.insert({other.port, other.mqtt_port, other.http_port});
  const auto take = [&](unsigned port) {
    while (!taken.insert(port).second)
      ++port;
    return static_cast<std::uint16_t>(port > 65'535 ? 0 : port);
  };
  node.mqtt_port = take(request.mqtt_port);
  node.http_port = take(request.http_port);
  if (node.mqtt_port == 0 || node.http_port == 0)
    return invalid_plan("no port up to 65535 is left for node " + node.name
                        + ": lower --mqtt-port or --http-port");
  return {};
}

base::result<planned_node> plan_node(const std::string& text, bool is_edge,
                                     const planned_nodes& nodes, bool ipv6) {
  const auto argument = read_node_argument(text);
  if (!argument)
    return argument.error();
  if (!is_edge && argument->host.empty())
    return invalid_plan(fmt::format("{}: the address is missing: write {}=HOST",
                                    config::quoted(text), text));
  if (is_edge && argument->port != 0)
    return invalid_plan(config::quoted(text)
                        + ": no node connects to an edge node: omit the port");
  planned_node node;
  node.number = next_node_number(nodes, is_edge);
  node.name = argument->name;
  node.host = argument->host;
  if (!is_edge)
    node.port =
      argument->port != 0 ? argument->port : config::cluster{}.bind.port;
  else if (!nodes.empty() && is_loopback_host(nodes.front().host))
    node.host = nodes.front().host; // it can only run on the same machine
  node.bind = bind_of(node, ipv6);
  return node;
}

constexpr std::string_view node_template =
  R"(# Node {name} of the cluster {cluster}. `troupe config docs` describes all settings.
# ${{config_dir}} is the folder of this file.

[node]
name = "{name}"
data_dir = "{data_dir}"

[cluster]
enable = true
name = {cluster}
{place}nodes = {nodes}
bind = {bind}
cacertfile = "${{config_dir}}/ca.pem"
crlfile = "${{config_dir}}/crl.pem"
certfile = "${{config_dir}}/node.pem"
keyfile = "${{config_dir}}/node.key"

# Only this machine can connect. docs/operating/security.md adds users and TLS,
# and opens the node to other machines.
[listeners.tcp.default]
bind = "127.0.0.1:{mqtt_port}"

[http]
bind = "127.0.0.1:{http_port}"
{shards}
[mqtt]
# A client gets a copy for each subscription that matches, as Node-RED needs.
copy_per_subscription = "all"
{ctl})";

constexpr std::string_view service_ctl = R"(
[ctl]
socket = "/run/troupe/troupe.sock"
group_access = true
)";

} // namespace

base::result<void> cluster_plan::add(const node_request& request) {
  if (request.zones.size() > request.storing.size())
    return invalid_plan("--zones has more zones than there are storing nodes");
  if (std::ranges::count(request.zones, std::string{}) != 0)
    return invalid_plan("--zones has an empty name");
  const auto first_new = nodes.size();
  const auto site =
    request.site.empty() && !nodes.empty() ? nodes.front().site : request.site;
  std::string problems;
  const auto append = [&](const std::string& text, bool is_edge,
                          const std::string& zone) {
    auto node = plan_node(text, is_edge, nodes, request.ipv6);
    if (!node) {
      problems += node.error().message + '\n';
    } else if (const auto fits = check_conflicts(*node, nodes, first_new);
               !fits) {
      problems += config::quoted(text) + ": " + fits.error().message + '\n';
    } else {
      node->zone = zone;
      node->site = site;
      nodes.push_back(std::move(*node));
    }
  };
  const auto& zones = request.zones;
  for (std::size_t i = 0; i < request.storing.size(); ++i)
    append(request.storing[i], false,
           zones.empty() ? std::string{} : zones[i % zones.size()]);
  for (const auto& text : request.edges)
    append(text, true, {});
  if (!problems.empty()) {
    problems.pop_back();
    return invalid_plan(std::move(problems));
  }
  for (auto i = first_new; i < nodes.size(); ++i)
    if (auto chosen = choose_ports(nodes[i], nodes, request); !chosen)
      return chosen;
  return {};
}

base::result<planned_node*> cluster_plan::find(const std::string& node_name) {
  std::string names;
  for (auto& node : nodes) {
    if (node.name == node_name)
      return &node;
    names += ' ' + node.name;
  }
  return base::error{base::error_kind::not_found,
                     "there is no node " + config::quoted(node_name)
                       + "; the nodes are:" + names};
}

base::result<std::string>
cluster_plan::configuration_of(const planned_node& node) const {
  config::text_list members;
  const auto list = [&](const planned_node& x) {
    if (!x.is_edge())
      members.texts.push_back(
        fmt::format("{} {} {}", x.number, x.name, x.address()));
  };
  for (const auto& other : nodes)
    if (other.name == node.name || !other.certificates.empty())
      list(other);
  if (std::ranges::count(nodes, node.name, &planned_node::name) == 0)
    list(node);
  std::string place;
  if (node.is_edge())
    place = fmt::format("role = \"edge\"\nnumber = {}\n", node.number);
  if (!node.zone.empty())
    place += "zone = " + config::quoted(node.zone) + '\n';
  if (!node.site.empty())
    place += "site = " + config::quoted(node.site) + '\n';
  std::string layout;
  if (shards != 0)
    layout = fmt::format("count = {}\n", shards);
  if (!topic_keys.empty())
    layout +=
      "topic_keys = " + config::print(config::text_list{topic_keys}) + '\n';
  auto text = fmt::format(
    node_template, fmt::arg("name", node.name),
    fmt::arg("cluster", config::quoted(name)),
    fmt::arg("data_dir",
             for_service ? "/var/lib/troupe" : "${config_dir}/data"),
    fmt::arg("place", place), fmt::arg("nodes", config::print(members)),
    fmt::arg("bind", config::quoted(node.bind)),
    fmt::arg("mqtt_port", node.mqtt_port),
    fmt::arg("http_port", node.http_port),
    fmt::arg("shards", layout.empty() ? layout : "\n[shards]\n" + layout),
    fmt::arg("ctl", for_service ? service_ctl : std::string_view{}));
  const auto loaded = config::load({"troupe.toml", text, {}, {}});
  if (const auto* problems = std::get_if<std::vector<config::problem>>(&loaded))
    return invalid_plan("the configuration of node " + node.name
                        + " would be invalid: " + problems->front().key + ": "
                        + problems->front().text);
  return text;
}

std::string cluster_plan::to_json() const {
  // One node on each line, so that an address can be corrected in an editor.
  std::string lines;
  for (const auto& node : nodes)
    lines += (lines.empty() ? "" : ",\n")
             + boost::json::serialize(boost::json::object{
               {"number", node.number},
               {"name", node.name},
               {"host", node.host},
               {"port", node.port},
               {"bind", node.bind},
               {"zone", node.zone},
               {"site", node.site},
               {"mqtt_port", node.mqtt_port},
               {"http_port", node.http_port},
               {"certificates", boost::json::value_from(node.certificates)}});
  return fmt::format("{{\"name\":{},\"service\":{},\"nodes\":[\n{}\n]}}\n",
                     boost::json::serialize(boost::json::string_view{name}),
                     for_service, lines);
}

base::result<cluster_plan> cluster_plan::from_json(const std::string& text) {
  const auto take = []<class T>(const boost::json::value& object,
                                const char* key, T& into) {
    try {
      into = boost::json::value_to<T>(object.at(key));
    } catch (const std::exception&) {
      throw std::runtime_error(config::quoted(key) + " is missing or invalid");
    }
  };
  boost::json::error_code syntax;
  const auto root = boost::json::parse(text, syntax);
  if (syntax)
    return invalid_plan("it is not JSON");
  cluster_plan plan;
  try {
    boost::json::array entries;
    take(root, "name", plan.name);
    take(root, "service", plan.for_service);
    take(root, "nodes", entries);
    for (const auto& entry : entries) {
      auto& node = plan.nodes.emplace_back();
      take(entry, "number", node.number);
      take(entry, "name", node.name);
      take(entry, "host", node.host);
      take(entry, "port", node.port);
      take(entry, "bind", node.bind);
      take(entry, "zone", node.zone);
      if (entry.as_object().contains("site"))
        take(entry, "site", node.site);
      take(entry, "mqtt_port", node.mqtt_port);
      take(entry, "http_port", node.http_port);
      take(entry, "certificates", node.certificates);
    }
  } catch (const std::runtime_error& e) {
    return invalid_plan(e.what());
  }
  return plan;
}

} // namespace troupe::cli
