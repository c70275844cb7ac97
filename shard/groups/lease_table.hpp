#pragma once
// The messages of a shared group that nodes hold for their members.

#include "shard/client_ref.hpp"

#include <boost/container/flat_map.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include <cassert>
#include <cstdint>

namespace troupe::shard {

/// Maps sequences to nodes, and counts the leases of each node.
class lease_table {
public:
  auto begin() const noexcept { return nodes_.begin(); }
  auto end() const noexcept { return nodes_.end(); }
  auto find(std::uint64_t sequence) const { return nodes_.find(sequence); }
  bool contains(std::uint64_t sequence) const {
    return nodes_.contains(sequence);
  }
  bool empty() const noexcept { return nodes_.empty(); }
  std::size_t size() const noexcept { return nodes_.size(); }
  std::size_t count_of(node_life node) const {
    const auto at = counts_.find(node);
    return at == counts_.end() ? 0 : at->second;
  }

  /// Does nothing if the message is leased already.
  void emplace(std::uint64_t sequence, node_life node) {
    if (nodes_.emplace(sequence, node).second)
      ++counts_[node];
  }
  /// @returns the number of leases that have ended, which is 0 or 1.
  std::size_t erase(std::uint64_t sequence) {
    const auto lease = nodes_.find(sequence);
    if (lease == nodes_.end())
      return 0;
    const auto at = counts_.find(lease->second);
    nodes_.erase(lease);
    assert(at != counts_.end());
    if (--at->second == 0)
      counts_.erase(at);
    return 1;
  }

private:
  boost::unordered_flat_map<std::uint64_t, node_life> nodes_;
  boost::container::flat_map<node_life, std::size_t> counts_;
};

} // namespace troupe::shard
