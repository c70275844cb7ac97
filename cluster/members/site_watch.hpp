#pragma once
// One reactor's copy of the sites and their nodes.

#include "cluster/members/site_policy.hpp"

#include <cstdint>

namespace troupe::actors {
class record_board;
} // namespace troupe::actors

namespace troupe::cluster::members {

/// Returns the default value in a cluster without sites.
site_record read_sites(const actors::record_board& records);
/// Returns an empty list if there is none that can be read.
node_list read_node_list(const actors::record_board& records);

/// The class belongs to one reactor and never blocks.
class site_watch {
public:
  site_watch(const actors::record_board& records, shard::node_id self)
    : records_(records),
      self_(self) {}

  /// Reads the metadata if it has changed. Call it on each tick.
  void refresh();

  /// Whether the cluster has sites. Otherwise all that follows is empty.
  bool exists() const noexcept { return !layout_.record.active.empty(); }
  const site_layout& layout() const noexcept { return layout_; }
  const node_list& list() const noexcept { return list_; }
  /// The revisions of the two records, as of the last `refresh`.
  std::uint64_t revision() const noexcept { return revision_; }
  std::uint64_t list_revision() const noexcept { return list_revision_; }
  /// Whether this node's replicas should keep a `recovery_point`.
  bool measures_lag() const {
    return layout_.is_standby(self_)
           || layout_.record.phase != switch_phase::none;
  }

private:
  const actors::record_board& records_;
  shard::node_id self_;
  std::uint64_t revision_ = 0;
  std::uint64_t list_revision_ = 0;
  node_list list_;
  site_layout layout_;
};

} // namespace troupe::cluster::members
