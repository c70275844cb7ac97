#pragma once
// Who answers while the broker starts.

#include "admin/ctl/ctl_server.hpp"
#include "admin/http_service.hpp"
#include "config/load.hpp"
#include "server/process/start_wait.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <string>
#include <string_view>
#include <thread>

namespace troupe::server {
class log_writer;
} // namespace troupe::server

namespace troupe::admin {

/// A member of a cluster may wait for others when it starts, perhaps for ever.
/// As long as this lives it says in the log, by HTTP and to `troupe ctl` what
/// the node waits for: on a thread of its own, as the others are not there yet.
class start_desk {
public:
  /// @param http, ctl  have opened their sockets, and accept nobody yet; `http`
  ///                   may be null. All parameters outlive this.
  start_desk(const config::settings& settings, http_server* http,
             ctl_server& ctl, const server::start_wait& wait,
             server::log_writer& log);
  ~start_desk();
  start_desk(const start_desk&) = delete;
  start_desk& operator=(const start_desk&) = delete;

private:
  /// In the log: when it changes, and every ten seconds.
  void tell();
  std::string answer(std::string_view request) const;
  std::string now() const;

  const config::settings& settings_;
  const server::start_wait& wait_;
  server::log_writer& log_;
  boost::asio::io_context io_{1};
  boost::asio::steady_timer timer_;
  page_handler pages_;
  http_server http_;
  ctl_server ctl_;
  std::string told_;
  std::chrono::steady_clock::time_point told_at_;
  std::thread thread_;
};

} // namespace troupe::admin
