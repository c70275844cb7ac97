#pragma once
// Which beginning of a cluster a node's data belongs to.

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
/// Nodes of these may talk to each other.
constexpr bool are_one(cluster_id a, cluster_id b) noexcept {
  if (beginning_of(a) == 0 || beginning_of(b) == 0) {
    set_beginning(a, 0);
    set_beginning(b, 0);
  }
  return a == b;
}

} // namespace troupe::cluster::links
