#pragma once
// Which beginning of a cluster a node's data belongs to.

#include "base/cluster_history.hpp"
#include "cluster/links/hello.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::cluster::links {

/// Two clusters may begin with one name and one authority, of which the first
/// half of their identifiers is made. The other half is a random number of the
/// beginning; 0: the node has no data, and looks for its cluster.
constexpr std::uint64_t beginning_of(const cluster_id& x) noexcept {
  std::uint64_t made = 0;
  for (std::size_t i = x.size() / 2; i < x.size(); ++i)
    made = made << 8 | x[i];
  return made;
}
constexpr void set_beginning(cluster_id& of, std::uint64_t x) noexcept {
  for (std::size_t i = of.size(); i > of.size() / 2; x >>= 8)
    of[--i] = static_cast<std::uint8_t>(x);
}

/// The identifier of the cluster that a recovery makes of `old`.
constexpr cluster_id recovered_from(cluster_id old,
                                    std::uint32_t random) noexcept {
  const auto before = beginning_of(old);
  const std::uint64_t generation =
    static_cast<std::uint8_t>((before >> base::generation_shift) + 1);
  set_beginning(old, (base::lineage_of(before) << base::lineage_shift)
                       | (generation << base::generation_shift)
                       | (random % base::promotion_mark));
  return old;
}
/// The identifier of the cluster that the promotion of `node` makes of `old`.
constexpr cluster_id promoted_from(cluster_id old, node_id node) noexcept {
  set_beginning(old, beginning_of(recovered_from(old, 0)) + base::promotion_mark
                       + static_cast<std::uint64_t>(node));
  return old;
}
/// The node whose promotion has made the cluster, or `none`.
constexpr node_id promoted_node_of(const cluster_id& x) noexcept {
  const auto rest = base::rest_of_beginning(beginning_of(x));
  return rest > base::promotion_mark ? node_id{rest - base::promotion_mark}
                                     : node_id::none;
}
/// Whether `later` was made of the cluster `earlier` by one or more recoveries.
constexpr bool supersedes(cluster_id later, cluster_id earlier) noexcept {
  const auto a = beginning_of(later);
  const auto b = beginning_of(earlier);
  set_beginning(later, 0);
  set_beginning(earlier, 0);
  return later == earlier && base::supersedes(a, b);
}

/// Nodes of these may talk to each other.
constexpr bool are_one(cluster_id a, cluster_id b) noexcept {
  if (beginning_of(a) == 0 || beginning_of(b) == 0) {
    set_beginning(a, 0);
    set_beginning(b, 0);
  }
  return a == b;
}

/// Returns false for a node that still looks for its cluster.
constexpr bool has_data(const hello& node) noexcept {
  return beginning_of(node.cluster) != 0;
}
/// A node without data cannot derive its cluster's identifier once the CA has
/// been replaced, so the cluster's name and its certificate are enough.
inline bool are_one(const hello& a, const hello& b) {
  return are_one(a.cluster, b.cluster)
         || ((!has_data(a) || !has_data(b))
             && a.cluster_name == b.cluster_name);
}

} // namespace troupe::cluster::links
