#pragma once
// The alarm and the metrics of a cluster with a standby site.

#include "cluster/members/site_status.hpp"
#include "server/monitoring/health_rules.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace troupe::server {

struct metric;

/// Returns null if the cluster has no standby site.
const cluster::members::site_status::site*
standby_site(const cluster::members::site_status& status);

/// A clause such as `the standby site west is 0.4 s behind`.
std::string describe_lag(const cluster::members::site_status::site& standby);

/// Decides the alarm `site_lagging`. Not thread-safe.
class site_lag_alarm {
public:
  void set_lag_max(std::chrono::milliseconds lag_max) { lag_max_ = lag_max; }

  /// @param steady  a clock that does not jump.
  health_rules::finding check(const cluster::members::site_status& status,
                              std::chrono::milliseconds steady);

private:
  std::chrono::milliseconds lag_max_{0};
  /// Since when the standby site has had no known recovery point.
  std::optional<std::chrono::milliseconds> unknown_since_;
};

void add_site_metrics(std::vector<metric>& to);

} // namespace troupe::server
