#pragma once
// What every node has to know about a shard without asking.

#include "shard/tenant_counts.hpp"
#include "shard/tenant_usage.hpp"

#include <cstdint>
#include <memory>
#include <vector>

namespace troupe::actors {

/// A shard's part in the totals of the cluster.
struct shard_counts {
  std::uint64_t retained = 0;
  std::uint64_t delayed = 0;
  std::uint64_t offline_sessions = 0;
  std::uint64_t stored = 0; ///< messages for durable subscribers

  friend bool operator==(const shard_counts&, const shard_counts&) = default;
};

/// In a cluster, the leader sends this in each feed when it changes. Gauges and
/// limits use it on all nodes, so they do not depend on a node's replicas.
struct shard_totals {
  shard_counts counts{};
  /// The filters that the leader finds over their quota.
  std::vector<std::uint32_t> full_filters{};
  /// A shared group has subscribed to the `$SYS` events of a single client.
  /// While the events are stored, a durable session counts too.
  bool has_event_group = false;
  shard::tenant_counts tenant_sessions{};
  shard::tenant_usages tenant_usage{}; ///< the bytes include the backlog
  /// The tenants that the leader finds over their share of the disk.
  shard::tenant_rooms full_tenants{};

  friend bool operator==(const shard_totals&, const shard_totals&) = default;
};
using shard_totals_ptr = std::shared_ptr<const shard_totals>;

} // namespace troupe::actors
