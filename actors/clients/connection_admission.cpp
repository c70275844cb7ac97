// How a connection's PUBLISH packets pass the reactor's `publish_gate`.

#include "actors/clients/connection.hpp"
#include "actors/clients/publish_gate.hpp"
#include "actors/clients/read_ahead.hpp"
#include "actors/clients/session.hpp"
#include "protocol/repair.hpp"

#include <algorithm>
#include <limits>
#include <sys/socket.h>

namespace troupe::actors {

namespace {

/// With this many waiting publishers, each gets only a small share of a node.
constexpr std::int64_t crowded_gate = 32;

/// Linux enlarges the buffer of a socket that is read in large bursts.
/// Thousands of full ones exhaust its memory for TCP, and then all clients lose
/// packets.
void keep_receive_buffer_small(int fd) noexcept {
  constexpr int small_max = 256 << 10; // Shrinking a buffer would drop data.
  int size = 0;
  socklen_t length = sizeof size;
  if (::getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, &length) != 0
      || size > small_max)
    return;
  size /= 2; // The kernel doubles it.
  ::setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
}

} // namespace

gate_pass& connection::pass() {
  if (!pass_)
    pass_ = std::make_unique<gate_pass>();
  return *pass_;
}

bool connection::waits_for_gate(const protocol::frame& in,
                                std::size_t buffered) {
  auto& gate = here().gate();
  if (pass_) {
    gate.release(*pass_);
    // The packets that pass in one turn have waited together.
    if (pass_->waited.count() != 0 || pass_->changed_at != here().now())
      gate_wait_ = std::exchange(pass_->waited, {});
    if (pass_->allowance >= in.size) {
      pass_->allowance -= static_cast<std::uint32_t>(in.size);
      return false;
    }
    pass_->allowance = 0;
  }
  // A takeover or a drain reads only what has arrived.
  if (gate.is_open() || session_ == nullptr || giving_way_)
    return false;
  if (const auto packet = protocol::decode_publish(in, version_);
      !packet || session_->needs_no_shard(packet.value()))
    return false;
  gate.wait(self_, tenant_name(), pass(), in.size, buffered);
  is_at_gate_ = true;
  // A large packet has waited for its reservation already.
  if (in.size > publish_gate::large_packet)
    pass_->waited = gate_wait_;
  pass_->changed_at = here().now();
  return true;
}

void connection::reserve_input(protocol::bytes_view begun) {
  if (session_ == nullptr || giving_way_ || (pass_ && pass_->reserved != 0)
      || protocol::frame{begun[0]}.type() != protocol::packet_type::publish)
    return;
  // `consume` has accepted as much of the header as there is.
  const auto length = protocol::decode_padded_integer(begun.subspan(1)).value();
  if (!length || length->value <= publish_gate::large_packet)
    return;
  is_at_gate_ = !here().gate().reserve(self_, tenant_name(), pass(),
                                       1 + length->size + length->value);
  pass_->changed_at = here().now();
  gate_wait_ = {};
  if (is_at_gate_
      && here().numbers().publishers_waiting.load(std::memory_order_relaxed)
           >= crowded_gate)
    keep_receive_buffer_small(stream_.descriptor());
}

std::size_t connection::read_limit() {
  auto& gate = here().gate();
  if (waits()) {
    // What follows a CONNECT waits for the answer to it.
    if (session_ == nullptr || giving_way_ || behind_others_)
      return 0;
    if (!ahead_)
      ahead_ = std::make_unique<read_ahead>(gate.ahead_budget());
    return ahead_->room(
      {.unread = stream_.unread_bytes(),
       .is_consumer = session_->rules().unacknowledged() != 0,
       .has_bytes_rate = scope_.options().bytes_rate.count != 0});
  }
  if (giving_way_ || (gate.is_open() && !gate.has_waiting()))
    return std::numeric_limits<std::size_t>::max();
  const std::size_t reserved = pass_ ? pass_->reserved : 0;
  const auto missing = reserved - std::min(reserved, input_.size());
  return std::max<std::size_t>(missing, publish_gate::quantum);
}

void connection::admitted() {
  if (!stream_.is_open()) {
    here().gate().release(*pass_);
    return;
  }
  if (is_at_gate_)
    pass_->waited +=
      here().now() - std::exchange(pass_->changed_at, here().now());
  guarded([this] {
    if (std::exchange(is_at_gate_, false) && !waits())
      take_what_waited();
  });
}

} // namespace troupe::actors
