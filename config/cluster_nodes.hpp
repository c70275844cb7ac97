#pragma once
// The nodes that `cluster.nodes` names.

#include "config/sections.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::config {

/// One of them, written `1 a 192.0.2.1:7883`.
struct cluster_node {
  std::uint32_t number = 0; ///< 1 to `most_cluster_nodes`
  std::string name;
  std::string address; ///< `HOST:PORT`
};
inline constexpr std::uint32_t most_cluster_nodes = 4'095;
/// The number of an edge node whose name ends with 0, unless it has one set.
inline constexpr std::uint32_t first_edge_number = 1'001;

std::optional<cluster_node> read_cluster_node(const std::string& text);

/// How `cluster.discovery` numbers nodes: `troupe-0` is 1. @returns none if the
/// name does not end with a number, or with one that is too large.
std::optional<std::uint32_t> number_in_name(std::string_view name);

/// The entry of this node, by `cluster.number` or, where that is 0, by
/// `node.name`. Without an address if the DNS has it (`cluster.discovery`),
/// or if this is an edge node.
/// @returns none if there is none.
std::optional<cluster_node> own_cluster_node(const settings& s);

/// What is wrong with `[cluster]`, if that is enabled: key and text of each.
std::vector<std::pair<std::string, std::string>>
cluster_problems(const settings& s);

} // namespace troupe::config
