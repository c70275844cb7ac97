#pragma once
// The alarm and the metrics of the cluster version and of verifications.

#include "server/monitoring/health_rules.hpp"
#include "server/monitoring/metrics.hpp"
#include "server/upgrade/verification_report.hpp"

namespace troupe::server {

/// Returns nullopt if no verification has finished yet. Any thread.
std::optional<verification_report>
last_verification(const actors::shared_state& shared);

/// The alarm `replicas_differ`, which is active on all nodes from a
/// verification that finds a difference until one finds those shards equal.
health_rules::finding verification_alarm(const actors::shared_state& shared);

/// Fills in `observation::upgrade`.
void observe_upgrade(const actors::shared_state& shared, observation& into);
void add_upgrade_metrics(std::vector<metric>& to);

} // namespace troupe::server
