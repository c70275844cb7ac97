#pragma once
// Keeps the settings of a node at its configuration plus the changes that were
// made over the HTTP API, which are one record that all nodes share.

#include "actors/shards/record_table.hpp"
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

/// On the control thread. Callers keep the node's doors closed during `attempt`
/// and `follow`, since stopped listeners are open for a moment.
class shared_settings {
public:
  using problems = std::vector<std::string>;
  /// Puts listeners and limits of MQTT in force: all, or none if there are
  /// problems.
  using in_force = std::function<problems(const config::settings&)>;

  /// `node` and `log` outlive this.
  shared_settings(actors::node& node, log_writer& log,
                  config::settings configured, in_force change);

  /// Puts changes in force on this node alone, until the next `follow`.
  problems attempt(const changed_settings& changes);
  /// Puts the record in force. If this node cannot, the listeners in question
  /// are stopped: their former settings may let in whom the new ones keep out.
  void follow();

  /// For a reload: the record, laid over a new configuration.
  config::settings laid_over(const config::settings& configured,
                             problems& found) const;
  /// What `laid_over` made of it is in force.
  void reloaded(config::settings configured);

  const config::settings& configured() const { return configured_; }
  /// `{"revision":7,"problems":[…]}` of the record that was followed last.
  boost::json::object state() const;

private:
  actors::node& node_;
  log_writer& log_;
  config::settings configured_;
  in_force change_;
  changed_settings wanted_;
  changed_settings in_force_;
  std::uint64_t revision_ = 0;      ///< of `wanted_`
  problems problems_;               ///< why `wanted_` is not in force
  std::vector<std::string> halted_; ///< listeners, because of `problems_`
};

} // namespace troupe::server
