#pragma once
// Keeps the settings of a node at its configuration plus the cluster-wide
// changes, which are one record that all nodes share.

#include "actors/routing/metadata/record_table.hpp"
#include "config/load.hpp"
#include "server/settings/changed_settings.hpp"

#include <cstdint>
#include <functional>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::server {

class log_writer;

/// The table has one record, with the empty name.
actors::record_table<changed_settings> stored_settings(actors::node& node);

/// In the data directory. Each line names settings that the next start resets.
inline constexpr std::string_view pending_resets_file = "reset-settings";

inline constexpr std::size_t recent_changes_max = 100;

/// Whether a setting decides which clients may log in or what they may do.
bool concerns_access(const config::changed& setting);

/// On the control thread. Callers keep the node's doors closed during `begin`,
/// `attempt` and `follow`, since stopped listeners are open for a moment.
class shared_settings {
public:
  using problems = std::vector<std::string>;
  /// Checks settings, and if `applies`, puts all in force or none.
  using in_force =
    std::function<problems(const config::settings&, bool applies)>;

  /// `node` and `log` outlive this.
  shared_settings(actors::node& node, log_writer& log,
                  config::settings configured, in_force change);

  /// Carries out `pending_resets_file`, and then follows the record.
  /// @throws std::runtime_error if the reset cannot be stored.
  void begin();
  /// The `value_changes` of that reset, for the audit log.
  const boost::json::array& reset_at_start() const { return reset_at_start_; }

  /// The problems that this node would have with `changes` and has not yet.
  problems check(const changed_settings& changes) const;
  /// Puts changes in force on this node alone, until the next `follow`.
  problems attempt(const changed_settings& changes);
  /// Puts the record in force. If this node cannot, the listeners in question
  /// are stopped: their former settings may let in whom the new ones keep out.
  void follow(bool is_start = false);

  /// For a reload: the record, laid over a new configuration.
  config::settings laid_over(const config::settings& configured,
                             problems& found) const;
  /// `now`, which `laid_over` made of `configured`, is in force.
  void reloaded(config::settings configured, const config::settings& now);

  const config::settings& configured() const { return configured_; }
  const changed_settings& applied() const { return in_force_; }
  /// Whether all listeners are stopped, because the record is not in force.
  bool refuses_clients() const { return refuses_clients_; }
  /// `{"revision":7,"problems":[…]}` of the record that was followed last.
  boost::json::object state() const;
  /// The last `value_changes` since the start, with `at` and `source`. Those of
  /// the record have its `revision`.
  const boost::json::array& recent() const { return recent_; }

private:
  void stop_listeners(bool stops_all);
  void note_changes(const config::settings& now, bool is_reload);
  void update_alarm();

  actors::node& node_;
  log_writer& log_;
  config::settings configured_;
  config::settings noted_; ///< the end of `recent_`
  in_force change_;
  changed_settings wanted_;
  changed_settings in_force_;
  std::uint64_t revision_ = 0;      ///< of `wanted_`
  problems problems_;               ///< why `wanted_` is not in force
  std::vector<std::string> halted_; ///< listeners, because of `problems_`
  bool refuses_clients_ = false;
  boost::json::array recent_;
  boost::json::array reset_at_start_;
};

} // namespace troupe::server
