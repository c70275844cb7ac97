#pragma once
// From the address of a peer to a connected socket.

#include "cluster/links/hello.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace troupe::cluster::links {

/// Either a socket, or why there is none.
struct dialed {
  std::optional<boost::asio::ip::tcp::socket> socket;
  ending why;
};

/// One attempt to reach a peer. A name is looked up anew each time, by a thread
/// of its own, since the system's resolver blocks; if it has several
/// addresses, one is tried after the other.
///
/// Belongs to the thread of its `io_context`.
class dialer : public std::enable_shared_from_this<dialer> {
public:
  using callback = std::function<void(dialed)>;

  /// @param address  `host:port`, `192.0.2.1:port` or `[2001:db8::1]:port`.
  /// @param done  is called once, unless `cancel` comes first, and never from
  ///              within this call. `cause::connection_refused` says that every
  ///              address of the peer has refused: no process listens there, or
  ///              a firewall rejects the connection.
  static std::shared_ptr<dialer> start(boost::asio::io_context& io,
                                       const std::string& address,
                                       std::chrono::milliseconds timeout,
                                       callback done);
  void cancel();

private:
  struct lookup;
  dialer(boost::asio::io_context& io, std::string address, callback done);
  void resolve(const std::string& host, const std::string& port);
  void try_next();
  void finish(dialed result);

  boost::asio::io_context& io_;
  std::string address_;
  callback done_;
  boost::asio::steady_timer timer_;
  boost::asio::ip::tcp::socket socket_;
  std::vector<boost::asio::ip::tcp::endpoint> endpoints_;
  std::size_t next_ = 0;
  bool all_refused_ = true;
  std::string trouble_;
  std::shared_ptr<lookup> lookup_;
};

} // namespace troupe::cluster::links
