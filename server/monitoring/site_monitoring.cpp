#include "server/monitoring/site_monitoring.hpp"

#include "server/monitoring/metrics.hpp"

#include <fmt/format.h>

namespace troupe::server {

namespace {
namespace site_samples {

double seconds_of(std::chrono::milliseconds lag) {
  return static_cast<double>(lag.count()) / 1'000;
}

bool has_sites(const observation& seen) {
  return seen.cluster && !seen.cluster->sites.active.empty();
}

void active(const observation& seen, std::vector<sample>& out) {
  if (!has_sites(seen))
    return;
  if (const auto* self = seen.cluster->find(seen.cluster->here))
    out.push_back({{}, self->is_standby ? 0.0 : 1.0});
}

void lag(const observation& seen, std::vector<sample>& out) {
  if (const auto* standby = standby_site(seen.sites);
      standby != nullptr && standby->lag)
    out.push_back(
      {"site=" + label_value(standby->name), seconds_of(*standby->lag)});
}

void switching(const observation& seen, std::vector<sample>& out) {
  if (has_sites(seen))
    out.push_back({{}, seen.sites.record.target.empty() ? 0.0 : 1.0});
}

} // namespace site_samples
} // namespace

const cluster::members::site_status::site*
standby_site(const cluster::members::site_status& status) {
  for (const auto& site : status.sites)
    if (status.record.is_standby(site.name))
      return &site;
  return nullptr;
}

std::string describe_lag(const cluster::members::site_status::site& standby) {
  if (!standby.lag)
    return fmt::format("the standby site {} has reported no recovery point",
                       standby.name);
  return fmt::format("the standby site {} is {:.1f} s behind", standby.name,
                     site_samples::seconds_of(*standby.lag));
}

health_rules::finding
site_lag_alarm::check(const cluster::members::site_status& status,
                      std::chrono::milliseconds steady) {
  health_rules::finding alarm{"site_lagging"};
  const auto* standby = standby_site(status);
  if (standby == nullptr || standby->lag)
    unknown_since_.reset();
  else if (!unknown_since_)
    unknown_since_ = steady;
  if (standby == nullptr)
    return alarm;
  const auto lag = standby->lag ? *standby->lag : steady - *unknown_since_;
  if (lag <= lag_max_)
    return alarm;
  alarm.active = true;
  alarm.message = describe_lag(*standby)
                  + "; check the link between the sites, and the nodes in "
                    "troupe ctl site status";
  alarm.details.emplace_back("site", standby->name);
  return alarm;
}

void add_site_metrics(std::vector<metric>& to) {
  to.push_back({"troupe_site_active",
                metric_type::gauge,
                "1 if this node's site is active, and 0 if it is the standby",
                {},
                &site_samples::active});
  to.push_back({"troupe_site_lag_seconds", metric_type::gauge,
                "Age of the standby site's newest recovery point. It is "
                "missing while this node knows none",
                "site", &site_samples::lag});
  to.push_back({"troupe_site_switching",
                metric_type::gauge,
                "1 during a planned switchover",
                {},
                &site_samples::switching});
}

} // namespace troupe::server
