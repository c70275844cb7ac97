#pragma once
// The metrics of backups.

#include "server/monitoring/metrics.hpp"

namespace troupe::server {

void add_backup_metrics(std::vector<metric>& to);

} // namespace troupe::server
