#pragma once
// Accepts connections as long as there are not too many.

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <functional>
#include <memory>
#include <system_error>

namespace troupe::admin {

/// For one thread, that of the io_context. Connections beyond `limit` wait in
/// the backlog of the system.
template <class Protocol>
class limited_acceptor {
public:
  using socket = typename Protocol::socket;
  /// Kept while a connection is served: one of `limit`.
  using place = std::shared_ptr<void>;
  using handler = std::function<void(socket, place)>;

  limited_acceptor(boost::asio::io_context& io, std::size_t limit, handler f)
    : state_(std::make_shared<state>(io, limit, std::move(f))) {}
  ~limited_acceptor() { close(); }
  limited_acceptor(const limited_acceptor&) = delete;
  limited_acceptor& operator=(const limited_acceptor&) = delete;

  /// To open, bind and listen.
  typename Protocol::acceptor& sockets() { return state_->sockets; }
  const typename Protocol::acceptor& sockets() const { return state_->sockets; }
  /// In place of opening them: accepts those that connect to the sockets of
  /// another one, which stay open when this is closed.
  void share(limited_acceptor& of) {
    auto& its = of.sockets();
    const int same = ::fcntl(its.native_handle(), F_DUPFD_CLOEXEC, 0);
    if (same < 0)
      throw std::system_error(errno, std::system_category(),
                              "a listener cannot be shared");
    sockets().assign(its.local_endpoint().protocol(), same);
  }
  void start() { accept(state_); }
  bool is_full() const { return state_->served >= state_->limit; }
  void close() {
    boost::system::error_code ignored;
    state_->sockets.close(ignored);
    state_->retry.cancel();
  }

private:
  struct state {
    state(boost::asio::io_context& io, std::size_t most, handler f)
      : sockets(io),
        retry(io),
        limit(most),
        serve(std::move(f)) {}

    typename Protocol::acceptor sockets;
    boost::asio::steady_timer retry;
    std::size_t limit;
    std::size_t served = 0;
    bool accepting = false;
    handler serve;
  };

  static place take_place(const std::shared_ptr<state>& of) {
    ++of->served;
    return {nullptr, [of](std::nullptr_t) {
              --of->served;
              accept(of);
            }};
  }

  static void accept(const std::shared_ptr<state>& of) {
    if (of->accepting || of->served >= of->limit || !of->sockets.is_open())
      return;
    of->accepting = true;
    of->sockets.async_accept(
      [of](const boost::system::error_code& error, socket accepted) {
        of->accepting = false;
        if (!of->sockets.is_open())
          return;
        if (!error) {
          of->serve(std::move(accepted), take_place(of));
          return accept(of);
        }
        // Such as: no file descriptors left.
        of->retry.expires_after(std::chrono::milliseconds{200});
        of->retry.async_wait([of](const boost::system::error_code& cancelled) {
          if (!cancelled)
            accept(of);
        });
      });
  }

  std::shared_ptr<state> state_;
};

} // namespace troupe::admin
