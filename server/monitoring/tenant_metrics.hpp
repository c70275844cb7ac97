#pragma once
// The metrics of tenants, which have the label `namespace`.

#include "server/monitoring/metrics.hpp"

namespace troupe::server {

void add_tenant_metrics(std::vector<metric>& to);

} // namespace troupe::server
