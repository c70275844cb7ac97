#pragma once
// The metrics of tenants, which have the label `namespace`.

#include "actors/observation/alarm_board.hpp"
#include "actors/tenants/tenant_state.hpp"
#include "server/monitoring/metrics.hpp"

namespace troupe::server {

void add_tenant_metrics(std::vector<metric>& to);

/// Raises `tenant_storage:NAME` for the tenants that have their share of the
/// storage, and clears it for all others.
/// @param limits  of all messages together; 0: there is none.
void update_tenant_alarms(actors::alarm_board& alarms,
                          const std::vector<actors::tenant_stats>& tenants,
                          actors::kept_counts limits, std::int64_t wall_ms);

} // namespace troupe::server
