// Carries out a connection's `handshake`, and reads through its transport.

#include "actors/clients/connection.hpp"
#include "net/tls_stream.hpp"

#include <cerrno>
#include <sys/socket.h>
#include <utility>

namespace troupe::actors {

void connection::open_on(bool to_the_end) {
  if (handshake_->awaits_proxy_header() && !read_proxy_header())
    return;
  if (handshake_ && scope_.options().tls) {
    handshake_->enqueue(self_, transport_ != nullptr, to_the_end, here().now());
    return;
  }
  if (handshake_ && !transport_) // WebSocket alone is too cheap for the queue.
    transport_ = handshake_->make_transport(fd_);
  read(to_the_end);
}

bool connection::read_proxy_header() {
  auto progress =
    handshake_->read_proxy_header(fd_, here().numbers(), here().now());
  if (const auto* error = std::get_if<net::proxy_error>(&progress)) {
    count(here().numbers().handshake_failed);
    log(log_level::warning, "proxy.refused", error->what);
    end(false, false, {error->what});
  } else if (std::holds_alternative<handshake::probe>(progress)) {
    end(false, false, {"closed by the client", "tcp_closed", true});
  }
  auto* header = std::get_if<net::proxy_header>(&progress);
  if (header == nullptr)
    return false;
  if (!header->is_local && header->source)
    peer_ = *header->source;
  if (handshake_->is_tls_forwarded() && header->tls->certificate_is_good()
      && !header->tls->common_name.empty()) {
    certificate_ = std::make_unique<net::peer_certificate>();
    certificate_->common_name = std::move(header->tls->common_name);
  }
  if (!scope_.options().tls && !scope_.options().websocket)
    handshake_.reset();
  connected_at_ = here().now(); // what comes next has its own time
  arm_timer();
  return true;
}

void connection::open() {
  if (fd_ < 0 || !handshake_)
    return;
  guarded([this] {
    const bool to_the_end = handshake_->dequeue(here().now());
    if (!transport_)
      transport_ = handshake_->make_transport(fd_);
    read(to_the_end);
    if (fd_ >= 0 && handshake_)
      arm_timer();
  });
}

void connection::opened() {
  const auto over = std::move(handshake_);
  auto& numbers = here().numbers();
  if (const auto* tls = transport_->tls()) {
    count(tls->resumed() ? numbers.tls_resumed : numbers.tls_full);
    if (auto certificate = tls->certificate();
        certificate && !over->is_tls_forwarded())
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
  const auto traffic = count_traffic(*transport_, here().numbers());
  if (handshake_) {
    handshake_->note_read(*transport_, traffic.received);
    if (transport_->established())
      opened();
  }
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

void connection::transport_failed() {
  auto& numbers = here().numbers();
  if (handshake_ && !handshake_->has_received()) // This is a port probe.
    return end(false, false, {"closed before its first byte"});
  auto why = std::string{transport_->trouble()};
  if (why.empty())
    why = "the socket broke";
  count(handshake_ ? numbers.handshake_failed : numbers.transport_failed);
  log(log_level::info, handshake_ ? "handshake.failed" : "transport.failed",
      why);
  end(false, false, {why, "protocol_error"});
}

void connection::end_transport() noexcept {
  if (!transport_)
    return;
  if (!blocked())
    transport_->end(transport_->trouble().empty());
  count_traffic(*transport_, here().numbers());
  if (handshake_)
    handshake_->release_slot();
  transport_.reset();
}

void connection::handshake_timed_out() {
  count(here().numbers().handshake_timeout);
  if (handshake_->awaits_proxy_header())
    log(log_level::warning, "proxy.refused", "no PROXY header in time");
  else
    log(log_level::info, "handshake.failed",
        "the client stopped in the middle of its handshake");
  end(false, false, {"no handshake in time"});
}

} // namespace troupe::actors
