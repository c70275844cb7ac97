#pragma once
// A running broker: the node, and everything that speaks about it.

#include "actors/node.hpp"
#include "config/load.hpp"
#include "server/access/access.hpp"
#include "server/access/bans.hpp"
#include "server/access/shared_access.hpp"
#include "server/health.hpp"
#include "server/membership/membership.hpp"
#include "server/monitoring/log.hpp"
#include "server/monitoring/metrics.hpp"
#include "server/operator_interfaces.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/new_life.hpp"
#include "server/process/service_manager.hpp"
#include "server/process/start_wait.hpp"
#include "server/process/watchdog.hpp"
#include "server/settings/ocsp_stapler.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/json.hpp>

#include <atomic>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace troupe::actors {
class idle_reaper;
} // namespace troupe::actors

namespace troupe::rules::sinks {
class rule_service;
} // namespace troupe::rules::sinks

namespace troupe::server {

class backup_scheduler;
class backup_service;
class clock_recorder;
class crl_refresher;
class damage_watch;
class device_service;
class group_watch;
class shared_settings;
struct checked_settings;

/// The result of a reload.
struct reload_report {
  std::vector<config::changed> changes; ///< in force now
  std::vector<config::changed> waiting; ///< for a restart
  std::vector<config::problem> warnings;
  std::vector<std::string> losses;   ///< `access::losses`
  std::vector<std::string> problems; ///< if any, nothing was changed
};

/// Why a broker does not start, and the exit code for it.
class start_error : public std::runtime_error {
public:
  start_error(exit_code code, const std::string& why)
    : std::runtime_error(why),
      code_(code) {}
  exit_code code() const noexcept { return code_; }

private:
  exit_code code_;
};

/// On the thread that runs `control`, unless said otherwise.
class broker {
public:
  /// @param sources   are read again by `reload`.
  /// @param loaded    from them. Each parameter outlives this.
  broker(const config::sources& sources, const config::loaded& loaded,
         log_writer& log, service_manager& manager, const new_lives& lives,
         boost::asio::io_context& control);
  broker(const broker&) = delete;
  broker& operator=(const broker&) = delete;

  /// @param operators  are used until `run` returns.
  /// @throws start_error  the configuration is wrong, naming all that is, or
  ///                      the data cannot be read.
  /// @throws std::runtime_error  naming the address that cannot be opened.
  void start(operator_interfaces& operators);
  /// Serves until `stop` is done.
  void run();
  /// Begins the ordered end. Meanwhile /status says that it is under way.
  void stop();
  /// Reads configuration, users, rules and certificates again. All of it takes
  /// effect, or none if anything is wrong. The log has the result.
  reload_report reload();
  /// The changes that a reload of the file `name` with this text would make:
  /// before it, files that it names are not read. Problems if it is not usable.
  reload_report compare(const std::string& name, const std::string& text) const;

  // ---- for ctl -------------------------------------------------------------

  actors::node& node() { return *node_; }
  const membership& cluster() const { return *membership_; }
  membership& cluster() { return *membership_; }
  /// Everything that metrics are read from.
  observation look();
  bool stopping() const { return stopping_; }
  /// Why no client should be sent here; empty: it may.
  std::string unready();
  /// The certificates and CAs in use, ordered by expiry.
  std::vector<used_certificate> certificates() {
    return health_->certificates();
  }
  const std::vector<actors::listener_options>& listeners() const {
    return listeners_;
  }
  bans& banned() { return bans_; }
  /// Users and rules that all nodes share.
  shared_access& shared_accounts() { return *shared_access_; }
  const access& accounts() const { return access_; }
  /// Empties the caches of a chain's back ends, and the decisions made by them.
  void reset_backend_caches(chain_kind kind);
  log_writer& log() { return log_; }
  /// In force.
  const config::settings& settings() const { return settings_; }
  /// Thread-safe itself, once the broker has started.
  rules::sinks::rule_service& rules() { return *rules_; }
  /// Thread-safe itself, once the broker has started.
  backup_service& backups() { return *backups_; }
  const backup_scheduler& scheduled_backups() const { return *scheduler_; }
  const config::sources& sources() const { return sources_; }
  /// Of the settings that `sources` have set.
  const std::vector<config::origin>& origins() const { return origins_; }
  /// The cluster-wide changes.
  shared_settings& api_settings() { return *api_settings_; }
  /// Puts them in force as their record is now.
  void follow_api_settings();

private:
  /// The validation of a start, a reload and a change of settings.
  /// @param reads_files  false keeps the users, ACL rules and API keys in
  /// force.
  checked_settings check(const config::settings& settings,
                         bool reads_files = true);
  [[noreturn]] void give_up(std::string_view what);
  /// The node was removed from its cluster. Disconnects the clients, and exits
  /// with a code that service managers do not restart. On any thread.
  [[noreturn]] void exit_removed(std::string_view why);
  /// The other nodes have ended this one while it was away. On any thread that
  /// may wait.
  void start_anew();
  void watch();
  void tell_address(const std::string& of, const std::string& address);
  void say_who_may_come() const;
  void adopt_hooks();
  reload_report try_to_reload();
  void begin_api_settings();
  void begin_crl_downloads();
  /// Applies all hot settings, or none if it returns problems.
  std::vector<std::string> put_in_force(const config::settings& now,
                                        checked_settings& checked,
                                        bool is_reload);

  const config::sources& sources_;
  config::settings settings_;
  std::vector<config::origin> origins_;
  std::vector<actors::listener_options> listeners_; ///< as the node has them
  log_writer& log_;
  service_manager& manager_;
  const new_lives& lives_;
  boost::asio::io_context& control_;
  operator_interfaces* operators_ = nullptr; ///< from `start` on
  start_wait start_wait_;
  access access_;
  bans bans_;
  std::optional<membership> membership_;        ///< outlives the node
  std::optional<shared_access> shared_access_;  ///< likewise
  std::shared_ptr<actors::idle_reaper> reaper_; ///< likewise
  std::optional<actors::node> node_;
  std::shared_ptr<clock_recorder> clock_;
  std::shared_ptr<rules::sinks::rule_service> rules_;
  std::shared_ptr<backup_service> backups_;
  std::shared_ptr<backup_scheduler> scheduler_;
  std::shared_ptr<device_service> device_tasks_;
  std::shared_ptr<group_watch> group_watch_;
  ocsp_stapler ocsp_;
  std::optional<health> health_;
  std::shared_ptr<crl_refresher> crls_;
  std::optional<watchdog> watchdog_;
  std::shared_ptr<shared_settings> api_settings_;
  std::shared_ptr<const net::tls_context> https_; ///< null: not served
  bool stopping_ = false;
  std::atomic<bool> serves_{false}; ///< `start` is complete
  std::shared_ptr<damage_watch> damage_;
  std::thread stopper_;
};

} // namespace troupe::server
