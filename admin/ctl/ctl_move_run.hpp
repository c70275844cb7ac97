#pragma once
// One run of `troupe ctl move take`, `back` or `status` for a list of clients.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/move/client_list.hpp"

#include <set>

namespace troupe::admin {

/// Its methods throw `ctl_failure`.
class move_run {
public:
  /// Reads the list, and what an earlier run has left in `FILE.checked.json`.
  /// @param action  `take`, `back` or `count`
  move_run(const ctl_exchange& ask, boost::json::object with,
           std::string_view action);

  /// Lists the other broker's subscriptions, unless a recent run has done so.
  void read_subscriptions();
  /// Looks for each client on both brokers, and changes nothing there.
  void check();
  /// Writes `FILE.checked.json`. It spares the next `take` the listing, and
  /// remembers clients that leave nothing behind when they are disconnected.
  void remember(bool with_subscriptions) const;
  /// Throws if a client would miss what is published on the other broker.
  void demand_linked_topics() const;
  /// Appends, because the other broker no longer has what earlier runs took.
  /// @returns the path.
  std::string save_subscriptions() const;
  /// Counts each branch, and hands its clients over unless the run is a count
  /// or a dry run. @returns the report.
  boost::json::object go_through_branches();

private:
  boost::json::value step(std::string_view name,
                          boost::json::object fields) const;
  boost::json::object batch_at(const std::vector<std::string>& ids,
                               std::size_t first) const;
  /// `here`, `there`, `no_session` or `unknown`, as `check` has found it.
  std::string_view place_of(const std::string& id) const;
  void preview(const std::string& id, boost::json::object& report) const;

  const ctl_exchange& ask_;
  boost::json::object with_;
  std::string file_;
  move::client_list branches_;
  boost::json::object clients_; ///< see `ops::check_moved_devices`
  std::uint64_t listed_ms_ = 0; ///< when the subscriptions were listed
  std::set<std::string> known_; ///< A broker has known them in some run.
};

} // namespace troupe::admin
