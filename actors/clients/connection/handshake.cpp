#include "actors/clients/connection/handshake.hpp"

#include "actors/clients/connection/end_reasons.hpp"
#include "auth/forwarded_for.hpp"
#include "net/tls_stream.hpp"
#include "net/websocket_stream.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <sys/socket.h>
#include <utility>

namespace troupe::actors {

namespace {

/// Implements `net::proxy_check`.
std::string take_forwarded_peer(const listener_state& scope,
                                net::endpoint& peer, std::string_view addresses,
                                std::string_view port_text) {
  const auto& trusted = scope.options().trusted_proxies;
  const auto proxy = auth::address::of(peer);
  if (!proxy || !auth::is_trusted_proxy(*proxy, trusted)) {
    if (!scope.options().refuses_other_proxies)
      return {};
    return "the request comes through an unknown proxy: if it is yours, add "
           "its address to "
           + setting_of(scope, "websocket.trusted_proxies");
  }
  const auto found = auth::follow_proxies(*proxy, addresses, trusted);
  if (!found.is_known) // The client would get the rights of the proxy.
    return "the proxy has sent no IP address in the header of "
           + setting_of(scope, "websocket.proxy_address_header");
  auto port = peer.port(); // It stays unless the header begins with a port.
  std::from_chars(port_text.data(), port_text.data() + port_text.size(), port);
  const std::span<const std::uint8_t> octets{found.client.bytes};
  peer = net::endpoint::from_bytes(octets.first(found.client.width() / 8), port)
           .value();
  return {};
}

} // namespace

handshake::handshake(const listener_state& listener, handshake_queue& queue,
                     net::endpoint& peer, time_point now)
  : listener_(listener),
    queue_(queue),
    peer_(peer),
    started_at_(now) {
  if (listener.options().proxy_protocol)
    proxy_.emplace();
}

handshake::proxy_progress handshake::read_proxy_header(int fd, metrics& numbers,
                                                       time_point now) {
  auto& bytes = *proxy_;
  for (;;) {
    auto parsed = net::proxy_parse(bytes);
    if (const auto* error = std::get_if<net::proxy_error>(&parsed))
      return *error;
    if (auto* header = std::get_if<net::proxy_header>(&parsed)) {
      proxy_.reset();
      tls_forwarded_ = header->tls && header->tls->over_tls;
      started_at_ = now; // TLS and WebSocket have their own timeout.
      return std::move(*header);
    }
    const auto incomplete = std::get<net::proxy_incomplete>(parsed);
    const auto have = bytes.size();
    bytes.resize(incomplete.size_min);
    ssize_t got = 0;
    do
      got = ::recv(fd, bytes.data() + have, bytes.size() - have, 0);
    while (got < 0 && errno == EINTR);
    bytes.resize(have + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (got > 0) {
      count(numbers.bytes_received, static_cast<std::uint64_t>(got));
      continue;
    }
    if (got < 0 && errno == EAGAIN)
      return incomplete;
    if (have != 0)
      return net::proxy_error{"the PROXY header is incomplete"};
    return probe{};
  }
}

void handshake::enqueue(client_ref who, bool begun, bool to_the_end,
                        time_point now) {
  // Events are edge-triggered, so the socket does not report its end again.
  to_the_end_ = to_the_end_ || to_the_end;
  if (std::exchange(queued_, true))
    return;
  queued_at_ = now;
  queue_.put(who, begun);
}

bool handshake::dequeue(time_point now) noexcept {
  queued_ = false;
  started_at_ += now - queued_at_; // The wait is not the client's fault.
  return to_the_end_;
}

std::unique_ptr<net::transport> handshake::make_transport(int fd) {
  const auto& options = listener_.options();
  std::unique_ptr<net::transport> made;
  if (options.tls)
    made = std::make_unique<net::tls_stream>(fd, options.tls);
  if (options.websocket)
    made = std::make_unique<net::websocket_stream>(
      fd, options.websocket, std::move(made),
      [scope = &listener_, peer = &peer_](std::string_view addresses,
                                          std::string_view port) {
        return take_forwarded_peer(*scope, *peer, addresses, port);
      });
  if (options.tls) {
    queue_.began();
    has_slot_ = true;
  }
  return made;
}

void handshake::note_read(const net::transport& transport,
                          std::uint64_t bytes) noexcept {
  has_received_ = has_received_ || bytes != 0;
  // The WebSocket handshake is cheap, so it needs no slot.
  if (const auto* tls = transport.tls(); tls != nullptr && tls->established())
    release_slot();
}

void handshake::release_slot() noexcept {
  if (std::exchange(has_slot_, false))
    queue_.ended();
}

handshake::time_point handshake::deadline() const noexcept {
  const auto& options = listener_.options();
  return started_at_
         + (proxy_ ? options.proxy_protocol_timeout
                   : options.handshake_timeout);
}

std::optional<handshake::time_point> handshake::next_deadline() const noexcept {
  if (queued_)
    return std::nullopt;
  return has_slot_ ? std::min(deadline(), slot_deadline()) : deadline();
}

bool handshake::is_overdue(time_point now) noexcept {
  if (queued_)
    return false;
  if (now >= slot_deadline())
    release_slot();
  return now >= deadline();
}

} // namespace troupe::actors
