#pragma once
// Looks after the broker every second.

#include "actors/node.hpp"
#include "actors/tenants/tenant_storage.hpp"
#include "config/sections.hpp"
#include "server/monitoring/alarm_history.hpp"
#include "server/monitoring/certificate_list.hpp"
#include "server/monitoring/cluster_rules.hpp"
#include "server/monitoring/health_rules.hpp"
#include "server/monitoring/site_monitoring.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <memory>

namespace troupe::server {

class backend_set;
class log_writer;
class membership;

/// Gathers figures, has rules look at them, raises and clears the node's
/// alarms, and tells reactors when memory is short. Each alarm is logged once
/// and published to `$SYS/brokers/NAME/alarms/activate` or `…/deactivate`. On
/// the thread that runs `control`.
class health {
public:
  /// Each parameter but the last outlives this.
  /// @param https  of the HTTP listener with TLS; null: there is none.
  health(boost::asio::io_context& control, actors::node& of,
         membership& cluster, log_writer& log, const backend_set& backends,
         const config::settings& settings, const net::tls_context* https);
  ~health();
  health(const health&) = delete;
  health& operator=(const health&) = delete;

  void start();
  void stop();
  /// From now on.
  void change(const config::settings& settings,
              const std::vector<actors::listener_options>& listeners);
  /// A reload has read all certificates again. Call it before `change`.
  void reloaded(const config::settings& settings,
                const net::tls_context* https) {
    certificates_.read_settings(settings, https);
  }
  /// The certificates and CAs in use, ordered by expiry.
  std::vector<used_certificate> certificates();

private:
  void arm();
  void look();
  health_figures figures();
  void ask_reactors();
  void tell(const actors::alarm& what) const;
  void tell_brokers(const cluster::members::cluster_view& now,
                    std::chrono::milliseconds steady);

  struct answers;

  actors::node& node_;
  membership& cluster_;
  log_writer& log_;
  const backend_set& backends_;
  boost::asio::steady_timer timer_;
  health_rules rules_;
  cluster_rules cluster_rules_;
  site_lag_alarm site_alarm_;
  alarm_recorder alarm_recorder_{node_.shared()};
  std::chrono::milliseconds clock_differs_{0};
  std::chrono::milliseconds brokers_every_{0}; ///< 0: never
  std::chrono::milliseconds brokers_told_{0};
  double refuse_at_ = 0;           ///< part of the memory there is
  std::uint64_t memory_limit_ = 0; ///< bytes; 0: unknown
  bool explicit_head_office_ = false;
  actors::kept_counts kept_limits_;
  bool memory_high_ = false;
  bool may_have_conflict_ = true; ///< see `conflict_alarm`
  bool stopped_ = false;
  certificate_list certificates_;
  std::shared_ptr<answers> answers_;
  std::uint64_t files_ = 0;
  std::uint64_t files_max_ = 0;
  unsigned looks_ = 0;
};

} // namespace troupe::server
