#pragma once
// The alarms about the disks of a cluster's nodes, and about large backlogs.

#include "server/monitoring/cluster_rules.hpp"

#include <optional>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {

/// Returns `node_disk_full:NAME` or `node_disk_slow:NAME`, or nothing if the
/// node is down or its disk is well.
std::optional<cluster_fault>
disk_fault_of(const cluster::members::cluster_view::node& node);

/// Raises and clears `backlog_large:RECEIVER`.
void update_backlog_alarms(actors::shared_state& node, std::int64_t wall_ms);

} // namespace troupe::server
