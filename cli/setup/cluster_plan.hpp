#pragma once
// The nodes that `troupe setup` has made for a cluster, and their settings.

#include "base/result.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cli {

struct planned_node {
  std::uint32_t number = 0;
  std::string name;
  std::string host;       ///< see `node_argument`; an edge node may have none
  std::uint16_t port = 0; ///< for other nodes; 0 for an edge node
  std::string bind;       ///< the value of `cluster.bind`
  std::string zone;
  std::string site;
  std::uint16_t mqtt_port = 0;
  std::uint16_t http_port = 0;
  /// All certificates that were issued and not revoked, as PEM.
  std::vector<std::string> certificates;

  bool is_edge() const { return port == 0; }
  std::string address() const { return host + ':' + std::to_string(port); }
};

/// The nodes that one command asks for.
struct node_request {
  std::vector<std::string> storing; ///< see `read_node_argument`
  std::vector<std::string> edges;
  std::vector<std::string> zones; ///< given to the storing nodes in turn
  std::string site;               ///< empty: that of the plan's first node
  /// Nodes that share a machine take the next ports that the plan has free.
  std::uint16_t mqtt_port = 1883;
  std::uint16_t http_port = 18083;
  bool ipv6 = false; ///< whether nodes with a host name listen on IPv6
};

/// Plain values, without files or a clock.
struct cluster_plan {
  std::string name;
  bool for_service = false; ///< whether nodes use the systemd service's paths
  std::vector<planned_node> nodes;
  /// What `create` asks for; 0 and empty: the defaults. They are not stored,
  /// because further nodes take them from the cluster.
  std::uint32_t shards = 0;
  std::vector<std::string> topic_keys{};

  /// Numbers the requested nodes, chooses their ports and appends them. The
  /// error has a line for each wrong node, and the plan is unusable after it.
  base::result<void> add(const node_request& request);

  base::result<planned_node*> find(const std::string& node_name);

  /// The node's troupe.toml, checked as the broker checks it. Its
  /// `cluster.nodes` has the node itself, and the storing nodes of this plan
  /// that have a certificate.
  base::result<std::string> configuration_of(const planned_node& node) const;

  std::string to_json() const;
  static base::result<cluster_plan> from_json(const std::string& text);
};

} // namespace troupe::cli
