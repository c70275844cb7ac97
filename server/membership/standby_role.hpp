#pragma once
// What a node does while its site is the standby, and when that changes.

#include "actors/operations/client_mover.hpp"
#include "server/membership/drain_progress.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>

namespace troupe::server {

/// Sets the standby flags of the node's `drain_gate`. When the site stops being
/// active, it disconnects the clients as a drain does. Unlike a drain, it
/// leaves the node's replicas alone. For the control thread.
class standby_role {
public:
  /// The flags are right when this returns.
  /// @param node  has started. It is not used after `no_more_questions` is set.
  /// @param drain_settings  is called when a drain begins.
  standby_role(boost::asio::io_context& control, actors::shared_state& node,
               std::function<bool()> is_standby,
               std::function<drain_request()> drain_settings);
  standby_role(const standby_role&) = delete;
  standby_role& operator=(const standby_role&) = delete;

private:
  void step();
  void change_role(bool is_standby, drain_request request);
  void move_clients();

  actors::shared_state& node_;
  std::function<bool()> is_standby_;
  std::function<drain_request()> drain_settings_;
  boost::asio::steady_timer timer_;
  actors::client_mover mover_;
  drain_progress progress_; ///< It is draining while the site is the standby.
};

} // namespace troupe::server
