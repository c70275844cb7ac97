// The part of a connection before MQTT: PROXY header, TLS, WebSocket.

#include "actors/clients/connection.hpp"
#include "net/tls_stream.hpp"
#include "net/websocket_stream.hpp"

#include <algorithm>
#include <cerrno>
#include <sys/socket.h>
#include <utility>

namespace troupe::actors {

void connection::open_on(bool to_the_end) {
  if (opening_->proxy && !read_proxy_header())
    return;
  if (scope_.options().tls) {
    queue_opening(to_the_end);
    return;
  }
  if (opening_ && !transport_)
    begin_transport(); // costs nothing that others would wait for
  read(to_the_end);
}

// ---- PROXY ------------------------------------------------------------------

bool connection::read_proxy_header() {
  auto& bytes = *opening_->proxy;
  for (;;) {
    auto said = net::proxy_parse(bytes);
    if (const auto* wrong = std::get_if<net::proxy_error>(&said)) {
      refuse_stranger(wrong->what);
      return false;
    }
    if (auto* header = std::get_if<net::proxy_header>(&said)) {
      take_proxy_header(std::move(*header));
      return true;
    }
    // Not a byte more: what follows is read by others.
    const auto have = bytes.size();
    bytes.resize(std::get<net::proxy_incomplete>(said).size_min);
    ssize_t got = 0;
    do
      got = ::recv(fd_, bytes.data() + have, bytes.size() - have, 0);
    while (got < 0 && errno == EINTR);
    bytes.resize(have + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (got > 0) {
      count(here().numbers().bytes_received, static_cast<std::uint64_t>(got));
      continue;
    }
    if (got < 0 && errno == EAGAIN)
      return false;
    if (have != 0)
      refuse_stranger("the PROXY header is incomplete");
    else // somebody only looked whether the port is open
      end(false, false, {"closed by the client", "tcp_closed", true});
    return false;
  }
}

void connection::take_proxy_header(net::proxy_header&& header) {
  opening_->proxy.reset();
  if (!header.is_local && header.source)
    peer_ = *header.source;
  if (header.tls && header.tls->over_tls) {
    // TLS behind the header is the balancer's own, and so is a certificate in
    // it.
    opening_->certificate_told = true;
    if (header.tls->certificate_is_good() && !header.tls->common_name.empty()) {
      certificate_ = std::make_unique<net::peer_certificate>();
      certificate_->common_name = std::move(header.tls->common_name);
    }
  }
  const auto& options = scope_.options();
  if (!options.tls && !options.websocket)
    opening_.reset();
  connected_at_ = here().now(); // what comes next has its own time
  arm_timer();
}

void connection::refuse_stranger(std::string_view why) {
  count(here().numbers().handshake_failed);
  log(log_level::warning, "proxy.refused", why);
  end(false, false, {why});
}

// ---- TLS and WebSocket ------------------------------------------------------

void connection::queue_opening(bool to_the_end) {
  // Edge-triggered: what is told here is not told again.
  auto& its = *opening_;
  its.to_the_end = its.to_the_end || to_the_end;
  if (std::exchange(its.queued, true))
    return;
  its.queued_since = here().now();
  here().openings().put(self_, transport_ != nullptr);
}

void connection::open() {
  const caf::strong_actor_ptr keep{ctrl()};
  if (fd_ < 0 || !opening_)
    return;
  try {
    opening_->queued = false;
    // It is not the client's fault that others are served before it.
    connected_at_ += here().now() - opening_->queued_since;
    if (!transport_)
      begin_transport();
    read(opening_->to_the_end);
    if (fd_ >= 0 && opening_)
      arm_timer();
  } catch (const std::exception& e) {
    here().report_crash(*this, e.what());
    end(false, false, {"internal error"});
  }
}

void connection::begin_transport() {
  const auto& options = scope_.options();
  if (options.tls) {
    transport_ = std::make_unique<net::tls_stream>(fd_, options.tls);
    here().openings().began();
    opening_->has_turn = true;
  }
  if (options.websocket)
    transport_ = std::make_unique<net::websocket_stream>(fd_, options.websocket,
                                                         std::move(transport_));
}

std::chrono::steady_clock::time_point connection::turn_end() const noexcept {
  // Others need not wait for a client that says nothing. It may go on itself.
  return opening_->queued_since + std::chrono::seconds{1};
}

void connection::give_turn_back() noexcept {
  if (opening_ && std::exchange(opening_->has_turn, false))
    here().openings().ended();
}

void connection::opened() {
  const auto over = std::move(opening_);
  auto& numbers = here().numbers();
  if (const auto* tls = transport_->tls()) {
    count(tls->resumed() ? numbers.tls_resumed : numbers.tls_full);
    if (auto certificate = tls->certificate();
        certificate && !over->certificate_told)
      certificate_ =
        std::make_unique<net::peer_certificate>(std::move(*certificate));
  }
  connected_at_ = here().now(); // a CONNECT is waited for from here on
  arm_timer();
}

ssize_t connection::receive_some(std::uint8_t* to, std::size_t room) {
  if (!transport_) {
    const auto got = ::recv(fd_, to, room, 0);
    if (got > 0)
      count(here().numbers().bytes_received, static_cast<std::uint64_t>(got));
    return got;
  }
  const auto got = transport_->read({to, room});
  const auto error = errno;
  count_traffic();
  if (opening_ && opening_->has_turn && transport_->tls()->established())
    give_turn_back(); // what WebSocket waits for costs nothing
  if (opening_ && transport_->established())
    opened();
  errno = error;
  return got;
}

void connection::read_on() {
  if (fd_ < 0)
    return;
  guarded([this] {
    if (std::exchange(behind_others_, false)) {
      if (giving_way_)
        give_way();
      else if (!waits())
        take_what_waited();
      return;
    }
    read_queued_ = false;
    if (!reading_paused_)
      read(false);
  });
}

std::uint64_t connection::count_traffic() noexcept {
  const auto [received, sent] = transport_->take_traffic();
  count(here().numbers().bytes_received, received);
  count(here().numbers().bytes_sent, sent);
  if (opening_ && received != 0)
    opening_->heard = true;
  return sent;
}

void connection::transport_failed() {
  auto& numbers = here().numbers();
  count_traffic();
  if (opening_ && !opening_->heard) // somebody looks whether the port is open
    return end(false, false, {"closed before its first byte"});
  auto why = std::string{transport_->trouble()};
  if (why.empty())
    why = "the socket broke";
  count(opening_ ? numbers.handshake_failed : numbers.transport_failed);
  log(log_level::info, opening_ ? "handshake.failed" : "transport.failed", why);
  end(false, false, {why, "protocol_error"});
}

void connection::end_transport() noexcept {
  if (!transport_)
    return;
  if (!write_blocked_)
    transport_->end(transport_->trouble().empty());
  count_traffic();
  give_turn_back();
  transport_.reset();
}

std::chrono::steady_clock::time_point
connection::opening_deadline() const noexcept {
  const auto& options = scope_.options();
  return connected_at_
         + (opening_->proxy ? options.proxy_protocol_timeout
                            : options.handshake_timeout);
}

bool connection::opening_overdue(std::chrono::steady_clock::time_point now) {
  if (opening_->queued || now < opening_deadline())
    return false;
  count(here().numbers().handshake_timeout);
  if (opening_->proxy)
    log(log_level::warning, "proxy.refused", "no PROXY header in time");
  else
    log(log_level::info, "handshake.failed",
        "the client stopped in the middle of its handshake");
  end(false, false, {"no handshake in time"});
  return true;
}

} // namespace troupe::actors
