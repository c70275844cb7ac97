#pragma once
// The metrics `troupe_devices_*`.

#include "server/monitoring/metrics.hpp"

namespace troupe::server {

void observe_devices(const actors::shared_state& node, observation& into);
void add_device_metrics(std::vector<metric>& to);

} // namespace troupe::server
