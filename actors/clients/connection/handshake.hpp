#pragma once
// What precedes MQTT on a socket: a PROXY header, TLS and WebSocket.

#include "actors/clients/connection/handshake_queue.hpp"
#include "actors/observation/metrics.hpp"
#include "actors/options/listener_options.hpp"
#include "net/proxy_protocol.hpp"
#include "net/transport.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

namespace troupe::actors {

/// The progress of one connection towards its first MQTT packet: the PROXY
/// header, its place in the reactor's `handshake_queue`, and its deadlines. It
/// exists only until the transport is established. For one thread.
class handshake {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// The socket was closed before its first byte, as by a port probe.
  struct probe {};
  using proxy_progress = std::variant<net::proxy_incomplete, probe,
                                      net::proxy_error, net::proxy_header>;

  static bool is_needed(const listener_options& options) noexcept {
    return options.tls || options.websocket || options.proxy_protocol;
  }
  /// @param listener, queue, peer  outlive this.
  /// @param peer  becomes the address that a trusted HTTP proxy names.
  handshake(const listener_state& listener, handshake_queue& queue,
            net::endpoint& peer, time_point now);

  bool awaits_proxy_header() const noexcept { return proxy_.has_value(); }
  /// Reads as much of the header as has arrived, and no byte after it.
  proxy_progress read_proxy_header(int fd, metrics& numbers, time_point now);
  /// Whether the load balancer has terminated the client's TLS. A certificate
  /// in the TLS after the header then belongs to the load balancer.
  bool is_tls_forwarded() const noexcept { return tls_forwarded_; }

  /// Waits in the queue until the reactor has time for a step of TLS.
  /// @param begun       the transport exists already.
  /// @param to_the_end  the client has closed its side.
  void enqueue(client_ref who, bool begun, bool to_the_end, time_point now);
  /// The reactor has time now. @returns whether the client has closed its side.
  bool dequeue(time_point now) noexcept;
  /// Creates the listener's transport. TLS takes one of the queue's slots.
  std::unique_ptr<net::transport> make_transport(int fd);
  /// Notes a read of the transport.
  void note_read(const net::transport& transport, std::uint64_t bytes) noexcept;
  bool has_received() const noexcept { return has_received_; }
  void release_slot() noexcept;

  /// When `is_overdue` has to be called next; nothing while in the queue.
  std::optional<time_point> next_deadline() const noexcept;
  /// Also releases the slot of a client that has been silent for a second.
  bool is_overdue(time_point now) noexcept;

private:
  time_point deadline() const noexcept;
  time_point slot_deadline() const noexcept {
    return queued_at_ + std::chrono::seconds{1};
  }

  const listener_state& listener_;
  handshake_queue& queue_;
  net::endpoint& peer_;
  /// The bytes of the PROXY header so far, while one is expected.
  std::optional<std::vector<std::uint8_t>> proxy_;
  time_point started_at_; ///< of the current stage, without time in the queue
  time_point queued_at_;
  bool tls_forwarded_ = false;
  bool to_the_end_ = false;
  bool has_received_ = false;
  bool queued_ = false;
  bool has_slot_ = false;
};

} // namespace troupe::actors
