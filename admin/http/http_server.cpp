#include "admin/http/http_server.hpp"

#include <algorithm>
#include <stdexcept>
#include <vector>

namespace troupe::admin {

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

std::string text_of(const tcp::endpoint& x) {
  const auto host = x.address().to_string();
  return (x.address().is_v6() ? '[' + host + ']' : host) + ':'
         + std::to_string(x.port());
}

} // namespace

http_server::http_server(asio::io_context& io, std::size_t connections_max,
                         http_handler& by, std::size_t reserve)
  : by_(by),
    connections_max_(connections_max),
    timer_(io),
    acceptor_(io, connections_max + reserve,
              [this](tcp::socket socket, std::shared_ptr<void> place) {
                serve(std::move(socket), std::move(place), nullptr);
              }),
    tls_acceptor_(io, connections_max + reserve,
                  [this](tcp::socket socket, std::shared_ptr<void> place) {
                    serve(std::move(socket), std::move(place), tls_);
                  }) {}

http_server::~http_server() {
  acceptor_.close();
  tls_acceptor_.close();
  connections_.clear();
}

void http_server::serve(tcp::socket socket, std::shared_ptr<void> place,
                        std::shared_ptr<const net::tls_context> tls) {
  const bool is_tls = tls != nullptr;
  const auto made = std::make_shared<http_connection>(
    std::move(socket), std::move(tls), std::move(place), connections_, by_,
    [this, is_tls] { return has_room(is_tls); });
  connections_.insert(made);
  made->start();
  make_room(is_tls);
}

void http_server::make_room(bool tls) {
  if ((tls ? tls_acceptor_ : acceptor_).is_full())
    evict(tls, false);
}

bool http_server::has_room(bool tls) {
  if (connections_.size() <= connections_max_)
    return true;
  const auto counted = std::count_if(
    connections_.begin(), connections_.end(), [&](const auto& connection) {
      return connection->is_counted() && connection->came_by_tls() == tls;
    });
  return static_cast<std::size_t>(counted) < connections_max_
         || evict(tls, true);
}

bool http_server::evict(bool tls, bool counted_only) {
  const auto now = http_connection::clock::now();
  std::shared_ptr<http_connection> victim;
  std::optional<http_connection::eviction_order> first;
  for (const auto& connection : connections_)
    if (const auto order = connection->evictable(now);
        order && connection->came_by_tls() == tls
        && (!counted_only || connection->is_counted())
        && (!first || *order < *first)) {
      first = order;
      victim = connection;
    }
  if (victim)
    victim->end();
  return victim != nullptr;
}

std::string http_server::address_of(const acceptor& x) {
  return x.sockets().is_open() ? text_of(x.sockets().local_endpoint())
                               : std::string{};
}

void http_server::open(const config::address& at, const std::string& section) {
  open(acceptor_, at, section);
}

void http_server::open_tls(const config::address& at,
                           std::shared_ptr<const net::tls_context> with,
                           const std::string& section) {
  open(tls_acceptor_, at, section);
  tls_ = std::move(with);
}

void http_server::open(acceptor& which, const config::address& at,
                       const std::string& section) {
  const auto host =
    asio::ip::make_address(at.host.empty() ? "0.0.0.0" : at.host);
  const tcp::endpoint endpoint{host, at.port};
  auto& sockets = which.sockets();
  try {
    sockets.open(endpoint.protocol());
    sockets.set_option(asio::socket_base::reuse_address{true});
    sockets.bind(endpoint);
    sockets.listen();
  } catch (const boost::system::system_error& e) {
    throw std::runtime_error(
      "the HTTP listener cannot listen on " + text_of(endpoint) + ": "
      + e.code().message() + "; choose another address with " + section
      + ".bind (port 0 selects a free port), or disable the listener with "
      + section + ".enable=false");
  }
}

void http_server::share(http_server& of) {
  tls_ = of.tls_;
  if (of.acceptor_.sockets().is_open())
    acceptor_.share(of.acceptor_);
  if (of.tls_acceptor_.sockets().is_open())
    tls_acceptor_.share(of.tls_acceptor_);
}

void http_server::start() {
  acceptor_.start();
  tls_acceptor_.start();
  look();
}

void http_server::look() {
  const auto now = http_connection::clock::now();
  // One that ends leaves the set.
  const std::vector<std::shared_ptr<http_connection>> all(connections_.begin(),
                                                          connections_.end());
  for (const auto& x : all)
    x->look(now);
  make_room(false);
  make_room(true);
  const bool is_crowded = acceptor_.is_full() || tls_acceptor_.is_full();
  timer_.expires_after(std::chrono::milliseconds{is_crowded ? 100 : 1'000});
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error)
      look();
  });
}

} // namespace troupe::admin
