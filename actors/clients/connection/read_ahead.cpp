#include "actors/clients/connection/read_ahead.hpp"

#include "actors/clients/connection/wait_table.hpp"
#include "protocol/repair.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::actors {

namespace {

enum class precedence : std::uint8_t { passes, waits, blocks };

precedence precedence_of(protocol::frame packet,
                         protocol::protocol_version version, bool is_lenient) {
  if (overtaking_packets.contains(packet.type())) {
    protocol::byte_buffer repaired;
    if (is_lenient)
      protocol::repair_packet(packet, version, repaired);
    return protocol::is_decodable(packet, version) ? precedence::passes
                                                   : precedence::blocks;
  }
  switch (packet.type()) {
  case protocol::packet_type::publish:
  case protocol::packet_type::pubrel:
  case protocol::packet_type::subscribe:
  case protocol::packet_type::unsubscribe:
    return precedence::waits;
  default:
    return precedence::blocks;
  }
}

std::size_t minus_or_zero(std::size_t from, std::size_t taken) noexcept {
  return from - std::min(from, taken);
}

} // namespace

std::size_t read_ahead::room(const client& of) const noexcept {
  if (is_blocked_ || stream_end_)
    return 0;
  // A flood of publishers leaves half of the budget to the consumers.
  const auto share = of.is_consumer ? budget_.bytes_max : budget_.bytes_max / 2;
  const auto limit = of.is_consumer ? consumer_bytes_max : publisher_bytes_max;
  auto left =
    std::min(minus_or_zero(limit, held_), minus_or_zero(share, budget_.used)
                                            + minus_or_zero(free_bytes, held_));
  if (of.has_bytes_rate)
    left = std::min(left, minus_or_zero(publisher_bytes_max, uncharged_));
  // A ping follows a publisher's backlog, so a part of that is of no use.
  const bool is_useful =
    of.unread <= left || (of.is_consumer && left >= read_max);
  return is_useful ? std::min(left, read_max) : 0;
}

void read_ahead::add(std::size_t bytes) noexcept {
  hold(held_ + bytes);
  uncharged_ += bytes;
}

read_ahead::extracted read_ahead::extract(protocol::byte_buffer& input,
                                          protocol::protocol_version version,
                                          std::size_t packet_max,
                                          bool is_lenient) {
  assert(scanned_ <= input.size());
  extracted found;
  auto rest = input.view().subspan(scanned_);
  auto unmoved = input.size(); // the bytes before the first packet that passes
  protocol::byte_buffer moved;
  is_blocked_ = false;
  while (!rest.empty()) {
    const auto next = is_lenient
                        ? protocol::next_lenient_frame(rest, packet_max)
                        : protocol::next_frame(rest, packet_max);
    if (next && !next.value())
      break;
    const auto kind = next ? precedence_of(*next.value(), version, is_lenient)
                           : precedence::blocks;
    if (kind == precedence::blocks) {
      is_blocked_ = found.may_have_subscribe = true;
      break;
    }
    const auto& packet = *next.value();
    if (kind == precedence::passes) {
      unmoved = std::min(unmoved, scanned_);
      found.packets.append(packet.whole());
    } else {
      if (packet.type() == protocol::packet_type::subscribe)
        found.may_have_subscribe = true;
      if (!found.packets.empty())
        moved.append(packet.whole());
      scanned_ += packet.size;
    }
    rest = rest.subspan(packet.size);
  }
  if (found.packets.empty())
    return found;
  moved.append(rest);
  input.truncate(unmoved);
  input.append(moved.view());
  passed_ += found.packets.size();
  hold(minus_or_zero(held_, found.packets.size()));
  return found;
}

void read_ahead::consumed(std::size_t bytes, std::size_t left) noexcept {
  scanned_ = minus_or_zero(scanned_, bytes);
  hold(std::min(held_, left));
}

void read_ahead::hold(std::size_t bytes) noexcept {
  assert(budget_.used >= minus_or_zero(held_, free_bytes));
  budget_.used -= minus_or_zero(held_, free_bytes);
  held_ = bytes;
  budget_.used += minus_or_zero(held_, free_bytes);
}

} // namespace troupe::actors
