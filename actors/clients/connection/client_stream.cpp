#include "actors/clients/connection/client_stream.hpp"

#include "actors/clients/client_reactor.hpp"
#include "net/first_input.hpp"
#include "net/tls_stream.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <cerrno>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace troupe::actors {

client_stream::client_stream(client_stream&& other) noexcept
  : fd_(std::exchange(other.fd_, -1)),
    is_open_(std::exchange(other.is_open_, false)),
    paused_(other.paused_),
    read_queued_(other.read_queued_),
    awaits_connect_(other.awaits_connect_),
    stamp_ns_(other.stamp_ns_),
    handshake_(std::move(other.handshake_)),
    transport_(std::move(other.transport_)),
    certificate_(std::move(other.certificate_)) {}

client_stream::~client_stream() {
  if (fd_ >= 0)
    ::close(fd_);
}

void client_stream::load_encoded_certificate(const client_reactor& on) const {
  if (on.access().needs_encoded_certificate)
    load_encoded_certificate();
}

void client_stream::load_encoded_certificate() const {
  // A certificate that a load balancer has forwarded has no fingerprint.
  if (!certificate_ || certificate_->fingerprint.empty()
      || !certificate_->encoded.empty())
    return;
  if (const auto* secured = tls())
    certificate_->encoded = secured->encoded_certificate();
}

// ---- events ----------------------------------------------------------------

std::uint32_t client_stream::wanted_events(bool blocked) const noexcept {
  constexpr std::uint32_t reading = EPOLLIN | EPOLLRDHUP;
  constexpr std::uint32_t writing = EPOLLOUT;
  return EPOLLET | (blocked ? writing : 0U) | (paused_ ? 0U : reading);
}

bool client_stream::watch(client_reactor& on,
                          net::socket_handler& handler) const {
  return fd_ < 0 ? transport_ != nullptr
                 : on.watch(fd_, wanted_events(false), handler);
}

void client_stream::watch_again(client_reactor& on,
                                net::socket_handler& handler, client_ref who,
                                bool blocked) {
  if (fd_ >= 0)
    on.rewatch(fd_, wanted_events(blocked), handler);
  // No socket reports what the transport has already.
  if (transport_ && !paused_ && !read_queued_
      && (fd_ < 0 || transport_->has_more())) {
    read_queued_ = true;
    on.read_later(who);
  }
}

void client_stream::close(client_reactor& on, net::socket_handler& handler,
                          bool blocked) noexcept {
  is_open_ = false;
  if (transport_) {
    if (!blocked)
      transport_->end(transport_->trouble().empty());
    count_traffic(*transport_, on.numbers());
    if (handshake_)
      handshake_->release_slot();
    transport_.reset();
  }
  if (fd_ >= 0) {
    on.unwatch(fd_, handler);
    ::close(std::exchange(fd_, -1));
  }
}

// ---- before MQTT -----------------------------------------------------------

void client_stream::expect_handshake(client_reactor& on,
                                     const listener_state& listener,
                                     net::endpoint& peer) {
  if (fd_ >= 0 && handshake::is_needed(listener.options()))
    handshake_ =
      std::make_unique<handshake>(listener, on.openings(), peer, on.now());
}

client_stream::header_progress client_stream::read_proxy_header(
  client_reactor& on, const listener_state& listener, net::endpoint& peer) {
  auto progress = handshake_->read_proxy_header(fd_, on.numbers(), on.now());
  if (const auto* error = std::get_if<net::proxy_error>(&progress)) {
    count(on.numbers().handshake_failed);
    return {false, failure{.cause = std::string{error->what},
                           .level = log_level::warning,
                           .log_cause = "proxy.refused",
                           .log_text = std::string{error->what}}};
  }
  if (std::holds_alternative<handshake::probe>(progress))
    return {false, failure::closed_by_client()};
  auto* header = std::get_if<net::proxy_header>(&progress);
  if (header == nullptr)
    return {};
  if (!header->is_local && header->source)
    peer = *header->source;
  if (handshake_->is_tls_forwarded() && header->tls->certificate_is_good()
      && !header->tls->common_name.empty()) {
    certificate_ = std::make_unique<net::peer_certificate>();
    certificate_->common_name = std::move(header->tls->common_name);
  }
  if (!listener.options().tls && !listener.options().websocket)
    handshake_.reset();
  return {true};
}

bool client_stream::may_continue_handshake(client_reactor& on,
                                           const listener_state& listener,
                                           client_ref who, bool to_the_end) {
  if (listener.options().tls) {
    handshake_->enqueue(who, transport_ != nullptr, to_the_end, on.now());
    return false;
  }
  if (!transport_) // WebSocket alone is too cheap for the queue.
    transport_ = handshake_->make_transport(fd_);
  return true;
}

bool client_stream::resume_handshake(client_reactor& on) {
  const bool to_the_end = handshake_->dequeue(on.now());
  if (!transport_)
    transport_ = handshake_->make_transport(fd_);
  return to_the_end;
}

std::optional<client_stream::failure>
client_stream::check_handshake_deadline(client_reactor& on) {
  if (!handshake_->is_overdue(on.now()))
    return std::nullopt;
  count(on.numbers().handshake_timeout);
  if (handshake_->awaits_proxy_header())
    return failure{.cause = "no handshake in time",
                   .level = log_level::warning,
                   .log_cause = "proxy.refused",
                   .log_text = "no PROXY header in time"};
  return failure{.cause = "no handshake in time",
                 .log_cause = "handshake.failed",
                 .log_text =
                   "the client stopped in the middle of its handshake"};
}

void client_stream::finish_handshake(metrics& numbers) {
  const auto over = std::move(handshake_);
  const auto* secured = tls();
  if (secured == nullptr)
    return;
  count(secured->resumed() ? numbers.tls_resumed : numbers.tls_full);
  if (auto shown = secured->certificate(); shown && !over->is_tls_forwarded())
    certificate_ = std::make_unique<net::peer_certificate>(std::move(*shown));
}

// ---- reading ---------------------------------------------------------------

ssize_t client_stream::receive(std::span<std::uint8_t> to, metrics& numbers) {
  if (transport_)
    return receive_through_transport(to, numbers);
  const auto got = awaits_connect_ ? net::receive_stamped(fd_, to, 0, stamp_ns_)
                                   : ::recv(fd_, to.data(), to.size(), 0);
  if (got < 0)
    return -errno;
  count(numbers.bytes_received, static_cast<std::uint64_t>(got));
  return got;
}

ssize_t client_stream::receive_through_transport(std::span<std::uint8_t> to,
                                                 metrics& numbers) {
  if (std::uint8_t next = 0; awaits_connect_ && fd_ >= 0)
    net::receive_stamped(fd_, {&next, 1}, MSG_PEEK, stamp_ns_);
  const auto got = transport_->read(to);
  const ssize_t result = got < 0 ? -errno : got;
  const auto traffic = count_traffic(*transport_, numbers);
  if (handshake_) {
    handshake_->note_read(*transport_, traffic.received);
    if (transport_->established())
      finish_handshake(numbers);
  }
  return result;
}

shard::connect_arrival client_stream::arrival_of_connect(client_reactor& on,
                                                         bool has_read_more) {
  using shard::connect_arrival;
  awaits_connect_ = false;
  const auto stamp_ns = std::exchange(stamp_ns_, 0);
  const auto& model = on.shared().options.world.connect_input;
  // The thread may stall between any two of these lines.
  const auto before = on.exact_now();
  const auto input =
    model ? model(fd_)
          : net::first_input_of(fd_, has_read_more || has_more(), stamp_ns);
  const auto after = on.exact_now();
  const auto now = std::max(after, on.now());
  const bool has_stalled = input.age > connect_arrival::prompt;
  const shard::connect_order order{
    input.process, input.tick,
    shard::connect_order::rank_of(input.stamp_ns,
                                  has_stalled && input.has_peer_closed)};
  if (model)
    return {on.now() - input.age, {}, order};
  // It has not waited measurably. Times are rounded down to milliseconds, and a
  // reconnect must not tie with the grant that it follows.
  if (input.age <= net::first_input::age_error)
    return {now - (after - before) + std::chrono::milliseconds{2}, {}, order};
  const auto error =
    net::first_input::age_error
    + std::chrono::floor<std::chrono::milliseconds>(after - before);
  // A CONNECT at a node that has stalled loses wherever clocks cannot decide.
  if (has_stalled)
    return {now - input.age - error - connect_arrival::resolution, {}, order};
  return {now - input.age, error, order};
}

client_stream::failure client_stream::read_failure(ssize_t result,
                                                   metrics& numbers) const {
  if (result == 0)
    return failure::closed_by_client();
  if (!transport_ || (!handshake_ && result != -EPROTO)) {
    count(numbers.close_error);
    return {"socket error", "tcp_closed", true};
  }
  if (handshake_ && !handshake_->has_received()) // This is a port probe.
    return {"closed before its first byte"};
  auto why = std::string{transport_->trouble()};
  if (why.empty())
    why = "the socket broke";
  count(handshake_ ? numbers.handshake_failed : numbers.transport_failed);
  return {.cause = why,
          .word = "protocol_error",
          .log_cause = handshake_ ? "handshake.failed" : "transport.failed",
          .log_text = why};
}

std::size_t client_stream::unread_bytes() const noexcept {
  int waiting = 0;
  if (fd_ >= 0)
    ::ioctl(fd_, FIONREAD, &waiting);
  return static_cast<std::size_t>(waiting);
}

void client_stream::discard_input() const noexcept {
  std::array<char, 65'536> unread;
  if (fd_ >= 0)
    ::recv(fd_, unread.data(), unread.size(), MSG_DONTWAIT);
}

void client_stream::renew_user_timeout(const listener_options& of,
                                       writer::time_point now) {
  assert(!awaits_connect_);
  const std::chrono::nanoseconds period =
    net::renew_user_timeout(fd_, of.tcp_keepalive);
  stamp_ns_ =
    period.count() == 0 ? 0 : (now.time_since_epoch() + period).count();
}

bool client_stream::peer_has_closed() const noexcept {
  char next = 0;
  return fd_ >= 0 && ::recv(fd_, &next, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

} // namespace troupe::actors
