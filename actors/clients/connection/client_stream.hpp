#pragma once
// The bytes of one client: its socket, transport and handshake.

#include "actors/clients/client_shared.hpp"
#include "actors/clients/connection/handshake.hpp"
#include "actors/clients/connection/writer.hpp"
#include "net/tcp.hpp"
#include "net/transport.hpp"
#include "shard/connect_arrival.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::net {
class socket_handler;
} // namespace troupe::net

namespace troupe::actors {

class client_reactor;

/// Carries bytes between a client and the broker, and knows nothing of MQTT. It
/// has a socket, a socket with a `net::transport` on top, or a transport alone.
/// For the thread of the reactor that the methods are given.
class client_stream {
public:
  /// Why the stream cannot go on. The first members are those of an `ending`.
  struct failure {
    std::string cause;
    std::string_view word = "internal_error";
    bool by_client = false;
    log_level level = log_level::info;
    std::string_view log_cause{}; ///< empty: it is not logged
    std::string log_text{};

    static failure closed_by_client() {
      return {"closed by the client", "tcp_closed", true};
    }
  };
  struct header_progress {
    bool is_complete = false;
    std::optional<failure> failed{};
  };

  /// Takes over a non-blocking socket.
  explicit client_stream(int fd) noexcept : fd_(fd) {}
  /// Takes over an established transport that has no descriptor. The reactor
  /// cannot watch it, so its creator calls `connection::on_ready`.
  explicit client_stream(std::unique_ptr<net::transport> transport) noexcept
    : transport_(std::move(transport)) {}
  client_stream(client_stream&& other) noexcept;
  client_stream& operator=(client_stream&&) = delete;
  ~client_stream();

  bool is_open() const noexcept { return is_open_; }
  /// -1 if there is none.
  int descriptor() const noexcept { return fd_; }
  net::endpoint local() const { return net::endpoint::local_of(fd_); }
  /// Null without TLS.
  const net::tls_stream* tls() const noexcept {
    return transport_ ? transport_->tls() : nullptr;
  }
  bool has_foreign_origin() const noexcept {
    return transport_ && transport_->has_foreign_origin();
  }
  /// Null unless a TLS client has shown one.
  const net::peer_certificate* certificate() const noexcept {
    return certificate_.get();
  }
  /// Fills in `peer_certificate::encoded` if a back end needs it.
  void load_encoded_certificate(const client_reactor& on) const;
  /// Fills it in whether or not a back end needs it.
  void load_encoded_certificate() const;

  // ---- events --------------------------------------------------------------

  /// @returns false if the reactor cannot watch the socket.
  bool watch(client_reactor& on, net::socket_handler& handler) const;
  /// Asks for the events that are wanted now. They are edge-triggered, so this
  /// also reports once more what is there already.
  /// @param blocked  Output waits until the stream takes more.
  void watch_again(client_reactor& on, net::socket_handler& handler,
                   client_ref who, bool blocked);
  /// The reactor carries out the `read_later` that `watch_again` has asked for.
  void dequeue_read() noexcept { read_queued_ = false; }
  bool is_paused() const noexcept { return paused_; }
  /// The socket's events follow with the next `watch_again`.
  /// @returns whether this is a change.
  bool set_paused(bool paused) noexcept {
    return std::exchange(paused_, paused) != paused;
  }
  void close(client_reactor& on, net::socket_handler& handler,
             bool blocked) noexcept;

  // ---- before MQTT ---------------------------------------------------------

  /// Prepares the handshake that the listener demands of a socket, if any.
  /// @param peer  outlives this, and gets the address that an HTTP proxy names.
  void expect_handshake(client_reactor& on, const listener_state& listener,
                        net::endpoint& peer);
  bool is_opening() const noexcept { return handshake_ != nullptr; }
  bool awaits_proxy_header() const noexcept {
    return handshake_ && handshake_->awaits_proxy_header();
  }
  /// @param peer  gets the client's address from a complete header.
  header_progress read_proxy_header(client_reactor& on,
                                    const listener_state& listener,
                                    net::endpoint& peer);
  /// Bytes of a handshake have arrived.
  /// @returns false if they have to wait in the reactor's `handshake_queue`.
  bool may_continue_handshake(client_reactor& on,
                              const listener_state& listener, client_ref who,
                              bool to_the_end);
  /// The wait in that queue is over.
  /// @returns whether the client has closed its side.
  bool resume_handshake(client_reactor& on);
  /// The next two are only for a stream that `is_opening`.
  std::optional<handshake::time_point> handshake_deadline() const noexcept {
    return handshake_->next_deadline();
  }
  std::optional<failure> check_handshake_deadline(client_reactor& on);

  // ---- reading and writing -------------------------------------------------

  /// See `net::transport::begin_reading`.
  void begin_reading(bool to_the_end) noexcept {
    if (transport_)
      transport_->begin_reading(to_the_end);
  }
  /// Also continues a handshake.
  /// @returns the bytes read, 0 at the end of the input, or a negated errno.
  ssize_t receive(std::span<std::uint8_t> to, metrics& numbers);
  /// Call this once, when the CONNECT has been read. It is in the node's time.
  /// @param has_read_more  `receive` has returned bytes behind the CONNECT.
  shard::connect_arrival arrival_of_connect(client_reactor& on,
                                            bool has_read_more);
  /// Explains and counts a result of `receive` that ends the stream.
  failure read_failure(ssize_t result, metrics& numbers) const;
  /// Whether a short read shows that no more bytes have arrived.
  bool is_plain() const noexcept { return !transport_; }
  /// Whether the transport holds input that `receive` has not returned yet.
  bool has_more() const noexcept {
    return transport_ && transport_->has_more();
  }
  /// Whether the transport has output of its own.
  bool wants_flush() const noexcept {
    return transport_ && transport_->wants_flush();
  }
  /// The bytes that wait in the socket.
  std::size_t unread_bytes() const noexcept;
  void discard_input() const noexcept;
  /// Whether the client has closed the socket, and no input waits in it.
  bool peer_has_closed() const noexcept;
  /// Calls `net::renew_user_timeout`. Only after the CONNECT has been read.
  void renew_user_timeout(const listener_options& of, writer::time_point now);
  /// When that call is due again.
  writer::time_point user_timeout_renewal() const noexcept {
    return awaits_connect_ || stamp_ns_ == 0
             ? writer::time_point::max()
             : writer::time_point{std::chrono::nanoseconds{stamp_ns_}};
  }
  /// Where a `writer` sends its bytes.
  writer::target target(metrics& numbers,
                        writer::time_point now) const noexcept {
    return {fd_, transport_.get(), numbers, now};
  }

private:
  std::uint32_t wanted_events(bool blocked) const noexcept;
  ssize_t receive_through_transport(std::span<std::uint8_t> to,
                                    metrics& numbers);
  void finish_handshake(metrics& numbers);

  int fd_ = -1;
  bool is_open_ = true;
  bool paused_ = false;
  bool read_queued_ = false;
  bool awaits_connect_ = true;
  /// The time of the last input up to the CONNECT, and then the
  /// `user_timeout_renewal`. They share it to keep a connection small.
  std::int64_t stamp_ns_ = 0;
  std::unique_ptr<handshake> handshake_;      ///< null: it is over
  std::unique_ptr<net::transport> transport_; ///< null: the socket itself
  std::unique_ptr<net::peer_certificate> certificate_;
};

} // namespace troupe::actors
