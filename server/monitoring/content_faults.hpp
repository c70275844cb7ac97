#pragma once
// The alarms about files and definitions that differ between nodes.

#include "server/monitoring/cluster_rules.hpp"

#include <vector>

namespace troupe::server {

/// One `config_differs:SUBJECT` for each subject of which the running nodes
/// report several digests. A node that does not report a subject is left out.
/// No fault shows a digest.
std::vector<cluster_fault>
content_faults_of(const cluster::members::cluster_view& now);

} // namespace troupe::server
