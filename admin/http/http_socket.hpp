#pragma once
// The socket of an HTTP connection, with TLS or without.

#include "net/tls_stream.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

namespace troupe::admin {

/// Reads and writes as Asio's sockets do. For one thread; what is under way
/// keeps its handler, which has to keep this alive.
class http_socket {
public:
  using tcp = boost::asio::ip::tcp;
  using error_code = boost::system::error_code;
  using handler = std::function<void(const error_code&, std::size_t)>;
  using parts = std::array<boost::asio::const_buffer, 2>;

  /// @param context  of TLS; null: there is none.
  /// @throws std::bad_alloc
  http_socket(tcp::socket socket,
              std::shared_ptr<const net::tls_context> context);

  tcp::socket& plain() { return socket_; }
  /// Whether no handshake has to come any more.
  bool established() const { return !tls_ || tls_->established(); }
  enum class greeting : std::uint8_t { none, tls, plain };
  /// How the other side begins, once there is something to read. If that is
  /// not TLS, it goes on without, for a word to them.
  greeting look_at_greeting();
  /// Of TLS: the rule that the other side broke; may be empty.
  std::string_view trouble() const {
    return tls_ ? tls_->trouble() : std::string_view{};
  }

  template <class F>
  void async_read_some(boost::asio::mutable_buffer to, F&& f) {
    if (tls_)
      read_tls(to, std::forward<F>(f));
    else
      socket_.async_read_some(to, std::forward<F>(f));
  }
  /// Without waiting: `would_block` if nothing is taken. What is not taken has
  /// to come again as it was: with TLS a part of it may be under way.
  std::size_t write_some(const parts& from, error_code& error);
  /// With TLS `f` may get 0: something went out, and it is not all of a record.
  template <class F>
  void async_write_some(const parts& from, F&& f) {
    if (tls_)
      write_tls(from, std::forward<F>(f));
    else
      socket_.async_write_some(from, std::forward<F>(f));
  }
  /// A few bytes that may be left out. If the socket takes only a part of them,
  /// the connection ends, because the next response would be damaged.
  void write_aside(std::string_view what);

  /// Nothing more is written.
  void shutdown_send();
  void close();

private:
  void read_tls(boost::asio::mutable_buffer to, handler f);
  void wait_to_read(boost::asio::mutable_buffer to, handler f);
  void write_tls(const parts& from, handler f);

  tcp::socket socket_;
  std::optional<net::tls_stream> tls_;
  std::size_t held_ = 0; ///< bytes that TLS has and the system has not
};

} // namespace troupe::admin
