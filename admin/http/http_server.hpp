#pragma once
// The HTTP listener, and the one for HTTP over TLS.

#include "admin/http/http_connection.hpp"
#include "admin/http/limited_acceptor.hpp"
#include "config/sections.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <memory>
#include <string>
#include <utility>

namespace troupe::admin {

/// Lets `http_connection`s read requests and hands them to one handler, on the
/// thread of an io_context. Each of the two listeners has a limit of
/// connections. A full listener closes one that is refused, unfinished or idle,
/// so that clients without credentials cannot keep others out.
class http_server {
public:
  /// @param by  outlives this.
  /// @param reserve  further connections of each listener, on which requests
  ///                 other than health checks get status 503. Without a
  ///                 reserve, further connections wait in the listen backlog.
  http_server(boost::asio::io_context& io, std::size_t connections_max,
              http_handler& by, std::size_t reserve = 0);
  /// When nothing runs on the io_context any more.
  ~http_server();
  http_server(const http_server&) = delete;
  http_server& operator=(const http_server&) = delete;

  /// Opens the listener.
  /// @throws std::runtime_error naming the setting to change.
  /// @param section  of the settings, for the error.
  void open(const config::address& at, const std::string& section = "http");
  /// Likewise the one for TLS.
  void open_tls(const config::address& at,
                std::shared_ptr<const net::tls_context> with,
                const std::string& section = "https");
  /// For connections from now on. On the thread of the io_context.
  void set_tls(std::shared_ptr<const net::tls_context> with) {
    tls_ = std::move(with);
  }
  /// In place of `open`: answers those who connect to another one, which has
  /// opened its listeners and not started.
  void share(http_server& of);
  void start();

  /// With the port that the system chose, if none was given. Empty: it is not
  /// open.
  std::string address() const { return address_of(acceptor_); }
  std::string tls_address() const { return address_of(tls_acceptor_); }

private:
  using acceptor = limited_acceptor<boost::asio::ip::tcp>;

  static std::string address_of(const acceptor& x);
  static void open(acceptor& which, const config::address& at,
                   const std::string& section);
  void serve(boost::asio::ip::tcp::socket socket, std::shared_ptr<void> place,
             std::shared_ptr<const net::tls_context> tls);
  /// Closes one connection of that listener if it is full.
  void make_room(bool tls);
  /// Whether one more connection of that listener may count against the limit.
  /// An idle one is closed for it if necessary.
  bool has_room(bool tls);
  /// @returns false if no connection of that listener can be closed.
  bool evict(bool tls, bool counted_only);
  /// Ten times a second while a listener is full, and otherwise once.
  void look();

  http_handler& by_;
  const std::size_t connections_max_;
  std::shared_ptr<const net::tls_context> tls_; ///< null: none is opened
  http_connections connections_;
  boost::asio::steady_timer timer_;
  acceptor acceptor_;
  acceptor tls_acceptor_;
};

} // namespace troupe::admin
