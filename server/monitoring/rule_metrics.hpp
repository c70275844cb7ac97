#pragma once
// Metrics of each rule, action, source and connector.

#include "server/monitoring/metrics.hpp"

namespace troupe::server {

void add_rule_metrics(std::vector<metric>& to);

} // namespace troupe::server
