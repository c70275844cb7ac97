#pragma once
// The alarms about the disks of a cluster's nodes, which every node raises.

#include "server/monitoring/cluster_rules.hpp"

#include <optional>

namespace troupe::server {

/// Returns `node_disk_full:NAME` or `node_disk_slow:NAME`, or nothing if the
/// node is down or its disk is well.
std::optional<cluster_fault>
disk_fault_of(const cluster::members::cluster_view::node& node);

} // namespace troupe::server
