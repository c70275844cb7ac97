#pragma once
// One reactor's copy of the nodes' ranks (ADR 43).

#include "shard/log/members.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace troupe::actors {
class record_board;
} // namespace troupe::actors

namespace troupe::cluster::members {

/// Ranks only say whom to prefer, so an outdated copy is safe. The class
/// belongs to one reactor and never blocks.
class rank_watch {
public:
  rank_watch(const actors::record_board& records, shard::node_id self)
    : records_(records),
      self_(self) {}

  /// Reads the metadata if it has changed. Call it on each tick.
  /// @returns whether `ranks` has changed.
  bool refresh();

  /// Empty in a cluster without leader zones.
  const std::map<shard::node_id, std::uint32_t>& ranks() const noexcept {
    return ranks_;
  }
  /// The nodes with a lower rank than this one. They may be far away.
  const std::vector<shard::node_id>& distant() const noexcept {
    return distant_;
  }

private:
  const actors::record_board& records_;
  shard::node_id self_;
  std::uint64_t revision_ = 0; ///< 0 without leader zones
  std::map<shard::node_id, std::uint32_t> ranks_;
  std::vector<shard::node_id> distant_;
};

} // namespace troupe::cluster::members
