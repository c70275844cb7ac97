#pragma once
// The listener of `devices.files`, with a thread of its own.

#include "admin/downloads/download_handler.hpp"
#include "admin/http/http_server.hpp"
#include "config/sections.hpp"

#include <memory>
#include <string>
#include <thread>

namespace troupe::admin {

/// Downloads share nothing with the API, so a rollout cannot delay operators.
/// The methods are for the control thread, unless said otherwise.
class download_listener {
public:
  using tls = std::shared_ptr<const net::tls_context>;

  explicit download_listener(const config::device_files& settings);
  ~download_listener();
  download_listener(const download_listener&) = delete;
  download_listener& operator=(const download_listener&) = delete;

  /// Binds the socket if the listener is enabled.
  /// @throws std::runtime_error  naming the setting to change.
  void open(const tls& https);
  /// Empty if the listener is not open.
  const std::string& address() const { return address_; }
  /// Serves from now on, and tells the node the base URL of the files.
  void start(actors::shared_state& node);
  /// Sets the certificate for new connections.
  void set_tls(const tls& https);
  /// See `download_handler::join`.
  void join() { handler_.join(); }

private:
  std::string base_url() const;

  const config::device_files settings_;
  std::string address_;
  boost::asio::io_context io_{1};
  download_handler handler_;
  http_server server_;
  std::thread thread_;
};

} // namespace troupe::admin
