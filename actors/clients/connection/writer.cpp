#include "actors/clients/connection/writer.hpp"

#include "net/tcp.hpp"

#include <array>
#include <sys/socket.h>
#include <utility>

namespace troupe::actors {

net::transport::traffic count_traffic(net::transport& transport,
                                      metrics& numbers) noexcept {
  const auto traffic = transport.take_traffic();
  count(numbers.bytes_received, traffic.received);
  count(numbers.bytes_sent, traffic.sent);
  return traffic;
}

ssize_t writer::send_through(net::transport& transport) {
  if (transport.wants_flush() && !transport.flush())
    return -1;
  if (!output_ || output_->empty())
    return 0;
  std::array<iovec, 256> parts;
  const auto sent = transport.write({parts.data(), output_->gather(parts)});
  if (sent > 0)
    output_->consume(static_cast<std::size_t>(sent));
  return sent;
}

ssize_t writer::send_some(const target& to) {
  count(to.numbers.writes);
  if (to.transport != nullptr) {
    const auto sent = send_through(*to.transport);
    const auto error = errno;
    if (sent > 0)
      bytes_sent_ += static_cast<std::uint64_t>(sent);
    if (count_traffic(*to.transport, to.numbers).sent != 0)
      blocked_since_ = to.now; // The socket accepted a part.
    errno = error;
    return sent;
  }
  std::array<iovec, 256> parts;
  msghdr what{};
  what.msg_iov = parts.data();
  what.msg_iovlen = output_->gather(parts);
  const auto sent =
    what.msg_iovlen == 1
      ? ::send(to.fd, parts[0].iov_base, parts[0].iov_len, MSG_NOSIGNAL)
      : ::sendmsg(to.fd, &what, MSG_NOSIGNAL);
  if (sent > 0) {
    count(to.numbers.bytes_sent, static_cast<std::uint64_t>(sent));
    bytes_sent_ += static_cast<std::uint64_t>(sent);
    output_->consume(static_cast<std::size_t>(sent));
  }
  return sent;
}

void writer::write_once(const target& to) {
  if (!blocked_ && has_bytes_for(to))
    send_some(to);
}

bool writer::finish(output_pool& pool, metrics& numbers) {
  if (output_)
    pool.take_back(std::move(output_));
  if (unsent_ != 0)
    count_unsent(numbers);
  const bool was_blocked = blocked_;
  blocked_ = false;
  return was_blocked;
}

bool writer::block(const target& to) {
  count(to.numbers.write_blocked);
  if (output_)
    output_->keep();
  const bool begins = !blocked_;
  blocked_ = true;
  if (begins)
    blocked_since_ = to.now;
  note_progress(to);
  count_unsent(to.numbers);
  return begins;
}

void writer::note_progress(const target& to) noexcept {
  const auto left = net::unacknowledged_bytes(to.fd);
  const std::uint32_t before = unacknowledged_;
  unacknowledged_ = left & 0x0FFF'FFFFU;
  if (unacknowledged_ != before)
    blocked_since_ = to.now;
}

void writer::discard(metrics& numbers) noexcept {
  output_.reset();
  blocked_ = false;
  count_unsent(numbers);
}

void writer::close(metrics& numbers) noexcept {
  closed_ = true;
  output_.reset();
  count_unsent(numbers);
}

void writer::count_unsent(metrics& numbers) noexcept {
  const auto now =
    !closed_ && blocked_ ? static_cast<std::uint32_t>(size()) : 0U;
  if (now == unsent_)
    return;
  count(numbers.unsent_bytes, std::int64_t{now} - std::int64_t{unsent_});
  if ((now == 0) != (unsent_ == 0))
    count(numbers.blocked, std::int64_t{now != 0 ? 1 : -1});
  unsent_ = now;
}

} // namespace troupe::actors
