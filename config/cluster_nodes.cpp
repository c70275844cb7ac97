#include "config/cluster_nodes.hpp"

#include "base/secrets.hpp"
#include "config/text.hpp"

#include <algorithm>
#include <set>
#include <sstream>

namespace troupe::config {

namespace {

std::optional<std::uint32_t>
whole_number(std::string_view text, std::uint32_t low, std::uint32_t high) {
  const auto x = base::to_number(text);
  return x && *x >= low && *x <= high ? x : std::nullopt;
}

bool is_name(std::string_view text) {
  return !text.empty() && text.size() <= 64
         && std::ranges::all_of(text, [](char c) {
              return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z')
                     || (c >= 'A' && c <= 'Z')
                     || std::string_view{"._@-"}.find(c)
                          != std::string_view::npos;
            });
}

/// A name for a question to the DNS (RFC 1035, 2.3.4; RFC 2782 has the `_`).
bool is_dns_name(std::string_view text) {
  if (text.ends_with('.'))
    text.remove_suffix(1);
  while (true) {
    const auto label = text.substr(0, text.find('.'));
    if (label.empty() || label.size() > 63
        || !std::ranges::all_of(label, [](char c) {
             return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z')
                    || (c >= 'A' && c <= 'Z') || c == '-' || c == '_';
           }))
      return false;
    if (label.size() == text.size())
      return true;
    text.remove_prefix(label.size() + 1);
  }
}

std::string who(const cluster_node& x) {
  return "node " + std::to_string(x.number) + " (" + x.name + ")";
}

using problems = std::vector<std::pair<std::string, std::string>>;

problems discovery_problems(const settings& s) {
  problems found;
  const auto& of = s.cluster;
  if (!of.discovery_server.empty()) {
    const auto at = read_address(of.discovery_server);
    if (!at || at->port == 0 || at->host.find('.') == std::string::npos
        || at->host.find(':') != std::string::npos)
      found.emplace_back(
        "cluster.discovery_server",
        quoted(of.discovery_server)
          + " is not an IPv4 address with a port, such as 127.0.0.1:8600");
  }
  if (of.auto_join && of.discovery.empty())
    found.emplace_back("cluster.auto_join",
                       "needs cluster.discovery, where the address of a new "
                       "node is looked up: set that, or remove this setting");
  if (of.discovery.empty())
    return found;
  if (!is_dns_name(of.discovery))
    found.emplace_back(
      "cluster.discovery",
      quoted(of.discovery)
        + " is not a DNS name, such as _cluster._tcp.troupe.example.org");
  if (!of.nodes.texts.empty())
    found.emplace_back("cluster.discovery",
                       "is set, and so is cluster.nodes: remove one of them");
  if (of.role == node_role::edge) // it is not in the DNS
    return found;
  const auto number = number_in_name(s.node.name);
  if (!number)
    found.emplace_back("node.name",
                       quoted(s.node.name)
                         + " does not end with a number, by which "
                           "cluster.discovery numbers the nodes: name them "
                           "troupe-0, troupe-1 and so on");
  else if (of.node != 0 && of.node != *number)
    found.emplace_back("cluster.number",
                       std::to_string(of.node) + " is not the number of "
                         + quoted(s.node.name) + ", which is "
                         + std::to_string(*number)
                         + " with cluster.discovery: remove this setting");
  return found;
}

/// @param listed  the nodes of `cluster.nodes`.
problems edge_problems(const settings& s,
                       const std::vector<cluster_node>& listed) {
  problems found;
  const auto own = own_cluster_node(s);
  if (!own)
    found.emplace_back(
      "cluster.number",
      "is missing: give this edge node a number from 1 to 4095 that no other "
      "node has, or end node.name with a number from 0 to "
        + std::to_string(most_cluster_nodes - first_edge_number)
        + ", such as edge-0");
  if (!is_name(s.node.name))
    found.emplace_back("node.name",
                       quoted(s.node.name)
                         + " is not the name of a cluster node: use up to 64 "
                           "letters, digits and . _ @ -");
  for (const auto& x : listed)
    if (x.name == s.node.name)
      found.emplace_back(
        "cluster.role",
        "is edge, but cluster.nodes lists this node. An edge node stores "
        "nothing, so it cannot found a cluster or vote: list only the storing "
        "nodes, or set cluster.role = \"storage\"");
    else if (own && x.number == own->number)
      found.emplace_back("cluster.number",
                         std::to_string(x.number) + " is the number of "
                           + quoted(x.name)
                           + " in cluster.nodes: choose another one");
  if (s.cluster.nodes.texts.empty() && s.cluster.discovery.empty())
    found.emplace_back("cluster.nodes",
                       "is missing: an edge node needs storing nodes, such as "
                       "[\"1 a 192.0.2.1:7883\", \"2 b 192.0.2.2:7883\"]");
  return found;
}

} // namespace

std::optional<cluster_node> read_cluster_node(const std::string& text) {
  std::istringstream words(text);
  std::string number;
  std::string more;
  cluster_node x;
  if (!(words >> number >> x.name >> x.address) || words >> more
      || !is_name(x.name))
    return std::nullopt;
  const auto colon = x.address.rfind(':');
  if (colon == std::string::npos || colon == 0
      || !whole_number(std::string_view{x.address}.substr(colon + 1), 1,
                       65'535))
    return std::nullopt;
  const auto read = whole_number(number, 1, most_cluster_nodes);
  x.number = read.value_or(0);
  return read ? std::optional{x} : std::nullopt;
}

std::optional<std::uint32_t> number_in_name(std::string_view name) {
  const auto last = name.find_last_not_of("0123456789");
  const auto digits =
    name.substr(last == std::string_view::npos ? 0 : last + 1);
  const auto x = whole_number(digits, 0, most_cluster_nodes - 1);
  return x ? std::optional{*x + 1} : std::nullopt;
}

std::optional<cluster_node> own_cluster_node(const settings& s) {
  if (s.cluster.role == node_role::edge) {
    const auto in_name = number_in_name(s.node.name);
    const auto number = s.cluster.node != 0 ? s.cluster.node
                        : in_name           ? *in_name - 1 + first_edge_number
                                            : 0;
    if (number == 0 || number > most_cluster_nodes)
      return std::nullopt;
    return cluster_node{number, s.node.name, {}};
  }
  if (s.cluster.nodes.texts.empty() && !s.cluster.discovery.empty())
    if (const auto number = number_in_name(s.node.name))
      return cluster_node{*number, s.node.name, {}};
  for (const auto& text : s.cluster.nodes.texts)
    if (auto x = read_cluster_node(text);
        x
        && (s.cluster.node == 0 ? x->name == s.node.name
                                : x->number == s.cluster.node))
      return x;
  return std::nullopt;
}

std::vector<std::pair<std::string, std::string>>
cluster_problems(const settings& s) {
  problems found;
  const auto& of = s.cluster;
  if (!of.enable && of.role == node_role::edge)
    found.emplace_back("cluster.role",
                       "is edge, but an edge node needs a cluster: set "
                       "cluster.enable = true, or remove this setting");
  if (!of.enable)
    return found;
  const auto wrong = [&](const char* name, std::string text) {
    found.emplace_back(std::string{"cluster."} + name, std::move(text));
  };
  if (!s.storage.enable)
    found.emplace_back("storage.enable",
                       "must be true for a member of a cluster, because a node "
                       "stores what it acknowledges to the other nodes");
  if (!is_name(of.name))
    wrong("name", quoted(of.name)
                    + " has other characters than letters, digits and . _ @ -");
  if (!of.zone.empty() && !is_name(of.zone))
    wrong("zone", quoted(of.zone)
                    + " has other characters than letters, digits and . _ @ -");
  if (!of.site.empty() && !is_name(of.site))
    wrong("site", quoted(of.site)
                    + " has other characters than letters, digits and . _ @ -");
  if (of.replicas == 1 || (of.replicas != 0 && of.replicas % 2 == 0))
    wrong("replicas",
          "is " + std::to_string(of.replicas)
            + (of.replicas == 1 ? ", which tolerates no failure"
                                : ", but an even number tolerates no more "
                                  "failures than one replica less")
            + ": choose 3, 5 or 7, or 0 for a replica on every storing node");
  found.append_range(discovery_problems(s));
  std::vector<cluster_node> all;
  for (const auto& text : of.nodes.texts) {
    const auto x = read_cluster_node(text);
    if (!x) {
      wrong("nodes",
            quoted(text)
              + " does not describe a node: write its number (1 to 4095), its "
                "name and its address, such as \"1 a 192.0.2.1:7883\"");
      continue;
    }
    for (const auto& y : all)
      if (x->number == y.number || x->name == y.name || x->address == y.address)
        wrong("nodes", who(*x) + " and " + who(y)
                         + " have the same number, name or address: each node "
                           "needs its own");
    all.push_back(*x);
  }
  if (of.role == node_role::edge)
    found.append_range(edge_problems(s, all));
  else if (of.nodes.texts.empty() && of.discovery.empty())
    wrong("nodes", "is missing: name all nodes of the cluster, this one "
                   "included, such as [\"1 a 192.0.2.1:7883\", \"2 b "
                   "192.0.2.2:7883\", \"3 c 192.0.2.3:7883\"]");
  else if (of.discovery.empty() && all.size() == of.nodes.texts.size()) {
    const auto own = own_cluster_node(s);
    if (!own && of.node == 0)
      wrong("nodes", "does not have " + quoted(s.node.name)
                       + ", which is the name of this node: add it, or set "
                         "node.name");
    else if (!own)
      wrong("number",
            std::to_string(of.node) + " is not in cluster.nodes: add it there");
    else if (own->name != s.node.name)
      wrong("number", std::to_string(of.node) + " is " + quoted(own->name)
                        + " in cluster.nodes, but node.name is "
                        + quoted(s.node.name) + ": make the two agree");
  }
  // An election takes twice election_timeout, and clients are refused after
  // half of node_timeout.
  if (of.node_timeout < 8 * of.election_timeout)
    wrong("node_timeout", "is " + print(of.node_timeout)
                            + ", less than eight times election_timeout ("
                            + print(of.election_timeout)
                            + "): clients would be refused while a leader is "
                              "elected");
  const auto file = [&](const char* name, const std::string& path,
                        const char* what) {
    if (path.empty())
      wrong(name, std::string{"is missing: name the file with "} + what
                    + "; troupe certs DIR --node NAME makes all three");
  };
  file("cacertfile", of.cacertfile,
       "the CA that signs the nodes' certificates");
  file("certfile", of.certfile, "this node's certificate");
  file("keyfile", of.keyfile, "the key of this node's certificate");
  return found;
}

} // namespace troupe::config
