#include "cluster/links/dialer.hpp"

#include "net/tcp.hpp"
#include "protocol/safe_text.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstring>
#include <mutex>
#include <netdb.h>
#include <system_error>
#include <thread>

namespace troupe::cluster::links {

namespace asio = boost::asio;
using asio::ip::tcp;

/// Shared with the thread that looks a name up, which may outlive the dialer
/// and its `io_context`: a resolver can block for many seconds.
struct dialer::lookup {
  std::mutex mutex;
  dialer* owner = nullptr; ///< guarded by `mutex`; null: nobody waits
  std::string host;
  std::string port;

  /// On the thread of its own.
  void run(const std::shared_ptr<lookup>& self) {
    addrinfo wanted{};
    wanted.ai_socktype = SOCK_STREAM;
    wanted.ai_flags = AI_ADDRCONFIG | AI_NUMERICSERV;
    addrinfo* found = nullptr;
    const auto error =
      ::getaddrinfo(host.c_str(), port.c_str(), &wanted, &found);
    std::vector<tcp::endpoint> all;
    for (const auto* x = found; x != nullptr; x = x->ai_next) {
      tcp::endpoint one;
      if (x->ai_addrlen > one.capacity())
        continue;
      std::memcpy(one.data(), x->ai_addr, x->ai_addrlen);
      one.resize(x->ai_addrlen);
      all.push_back(one);
    }
    if (found != nullptr)
      ::freeaddrinfo(found);
    const std::string trouble =
      error == 0 ? std::string{} : ::gai_strerror(error);
    const std::lock_guard lock(mutex);
    if (owner == nullptr)
      return;
    asio::post(owner->io_, [self, all = std::move(all), trouble] {
      dialer* its = nullptr;
      {
        const std::lock_guard again(self->mutex);
        its = std::exchange(self->owner, nullptr);
      }
      if (its == nullptr)
        return;
      its->endpoints_ = all;
      its->trouble_ = trouble;
      its->try_next();
    });
  }
};

dialer::dialer(asio::io_context& io, std::string address, callback done)
  : io_(io),
    address_(std::move(address)),
    done_(std::move(done)),
    timer_(io),
    socket_(io) {}

std::shared_ptr<dialer> dialer::start(asio::io_context& io,
                                      const std::string& address,
                                      std::chrono::milliseconds timeout,
                                      callback done) {
  std::shared_ptr<dialer> made{new dialer{io, address, std::move(done)}};
  made->timer_.expires_after(timeout);
  made->timer_.async_wait([made, timeout](boost::system::error_code error) {
    if (!error)
      made->finish(
        {std::nullopt,
         {cause::unreachable,
          (made->endpoints_.empty()
             ? "the name in " + made->address_ + " was not resolved within "
             : made->address_ + " did not answer within ")
            + std::to_string(timeout.count()) + " ms: is "
            + (made->endpoints_.empty() ? "there a name server?"
                                        : "the host down, or a firewall "
                                          "between the nodes?")}});
  });
  if (const auto known = net::endpoint::parse(address)) {
    tcp::endpoint one;
    std::memcpy(one.data(), known->data(), known->size());
    one.resize(known->size());
    made->endpoints_.push_back(one);
    asio::post(io, [made] { made->try_next(); });
    return made;
  }
  const auto colon = address.rfind(':');
  if (colon == std::string::npos || colon == 0 || colon + 1 == address.size())
    asio::post(io, [made] {
      made->finish({std::nullopt,
                    {cause::unreachable,
                     "\"" + protocol::printable(made->address_)
                       + "\" is not an address: it must be HOST:PORT"}});
    });
  else
    made->resolve(address.substr(0, colon), address.substr(colon + 1));
  return made;
}

void dialer::resolve(const std::string& host, const std::string& port) {
  lookup_ = std::make_shared<lookup>();
  lookup_->owner = this;
  lookup_->host = host;
  lookup_->port = port;
  try {
    std::thread{[its = lookup_] { its->run(its); }}.detach();
  } catch (const std::system_error& e) {
    lookup_->owner = nullptr;
    trouble_ = e.what();
    asio::post(io_, [self = shared_from_this()] { self->try_next(); });
  }
}

void dialer::try_next() {
  if (!done_)
    return;
  if (next_ == endpoints_.size()) {
    if (endpoints_.empty())
      return finish(
        {std::nullopt,
         {cause::unreachable,
          "the name in " + protocol::printable(address_)
            + " cannot be resolved: "
            + (trouble_.empty() ? "it has no address" : trouble_)}});
    return finish(
      {std::nullopt,
       {all_refused_ ? cause::connection_refused : cause::unreachable,
        address_ + " cannot be reached: " + trouble_}});
  }
  boost::system::error_code ignored;
  socket_.close(ignored);
  socket_.async_connect(
    endpoints_[next_++],
    [self = shared_from_this()](boost::system::error_code error) {
      if (!self->done_)
        return;
      // Of two ends on one host with one port, which the kernel may choose
      // where nobody listens (RFC 9293, 3.5: simultaneous open).
      boost::system::error_code unconnected;
      if (!error
          && self->socket_.local_endpoint(unconnected)
               == self->socket_.remote_endpoint(unconnected))
        error = asio::error::connection_refused;
      if (!error)
        return self->finish({std::move(self->socket_), {}});
      self->all_refused_ =
        self->all_refused_ && error == asio::error::connection_refused;
      self->trouble_ = error.message();
      self->try_next();
    });
}

void dialer::finish(dialed result) {
  const auto done = std::exchange(done_, nullptr);
  cancel();
  if (done)
    done(std::move(result));
}

void dialer::cancel() {
  done_ = nullptr;
  timer_.cancel();
  boost::system::error_code ignored;
  socket_.close(ignored);
  if (lookup_) {
    const std::lock_guard lock(lookup_->mutex);
    lookup_->owner = nullptr;
  }
}

} // namespace troupe::cluster::links
