#pragma once
// The metrics and the alarm of authentication and authorization back ends.

#include "actors/observation/alarm_board.hpp"
#include "server/access/backend_set.hpp"
#include "server/monitoring/metrics.hpp"

namespace troupe::server {

void add_backend_metrics(std::vector<metric>& to);

/// Raises `backend_failing:KIND:ID` for each failing back end, and clears it
/// for those that work again or are gone.
void update_backend_alarms(actors::alarm_board& alarms,
                           const std::vector<backend_report>& backends,
                           std::int64_t wall_ms);

} // namespace troupe::server
