#include "bench/load/fleet_senders.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <random>

namespace troupe::bench {

using namespace std::chrono_literals;

namespace {

/// The most that a client writes at once, and that its socket keeps unsent.
constexpr int sender_part_bytes = 32 * 1024;
/// Payloads begin at different places of the filling, so that a broker cannot
/// compress one with the help of another.
constexpr std::size_t filling_places = std::size_t{4} << 20;
/// How often a closed loop looks at the deliveries of another thread.
constexpr auto delivery_poll = 1ms;

void copy_masked(std::uint8_t* to, bytes_view from, std::uint64_t mask) {
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof word <= from.size();
       at += sizeof word) {
    std::memcpy(&word, &from[at], sizeof word);
    word ^= mask;
    std::memcpy(to + at, &word, sizeof word);
  }
  std::memcpy(to + at, from.data() + at, from.size() - at);
}

} // namespace

fleet_senders::fleet_senders(const options& o, const fleet_schedule& schedule,
                             group_plan plan, send_plan sending)
  : fleet_group(o, schedule, std::move(plan)),
    sending_(std::move(sending)),
    senders_(clients_.size()),
    filling_(filling_places + sending_.payload) {
  has_finished = clients_.empty();
  std::minstd_rand random;
  for (auto& byte : filling_)
    byte = static_cast<std::uint8_t>(random() >> 8);
  if (o.qos == 0)
    return;
  for (auto& c : clients_) {
    c.window = std::make_unique<send_window>(o.inflight);
    senders_[c.index].stamps.resize(c.window->places());
  }
}

void fleet_senders::connected(client& c, const connack& answer) {
  // Thousands of full send buffers would exhaust the kernel's memory for TCP.
  ::setsockopt(c.fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &sender_part_bytes,
               sizeof sender_part_bytes);
  fleet_group::connected(c, answer);
}

std::int64_t fleet_senders::due_at(std::uint64_t message) const {
  const seconds_f after{static_cast<double>(message) / sending_.rate};
  return schedule_.begin + to_nanoseconds(after).count();
}

void fleet_senders::allow_next() {
  auto& c = clients_[allowed_++ % clients_.size()];
  ++senders_[c.index].allowed;
  loop_->queue(c);
}

instant fleet_senders::advance(instant now) {
  if (const auto begin = schedule_.begin.load(); to_stamp(now) < begin)
    return instant{nanoseconds{begin}};
  if (sending_.rate > 0) {
    for (auto due = due_at(allowed_); due < schedule_.end;
         due = due_at(allowed_)) {
      if (due > to_stamp(now))
        return instant{nanoseconds{due}};
      allow_next();
    }
  } else if (floods()) {
    if (!std::exchange(is_flooding_, true))
      for (auto& c : clients_)
        loop_->queue(c);
  } else if (schedule_.is_loading(now) || allowed_ == 0) {
    const auto limit = *sending_.deliveries + sending_.undelivered;
    while (allowed_ < limit)
      allow_next();
    return now + delivery_poll;
  }
  has_finished = !schedule_.is_loading(now) && published >= allowed_;
  return instant::max();
}

bool fleet_senders::is_within_packet(const client& c) const {
  return !senders_[c.index].unwritten.empty();
}

bool fleet_senders::can_begin(const client& c, instant now) const {
  if (c.window && !c.window->can_open())
    return false;
  const auto& state = senders_[c.index];
  return floods() ? schedule_.is_loading(now) : state.begun < state.allowed;
}

void fleet_senders::begin_publish(client& c, instant now) {
  auto& state = senders_[c.index];
  const auto message = std::uint64_t{state.begun} * clients_.size() + c.index;
  const payload_header numbers{.stream = stream_of(c.index),
                               .sequence = state.begun++,
                               .stamp = sending_.rate > 0 ? due_at(message)
                                                          : to_stamp(now)};
  const auto topic = sending_.topic(message);
  const bool has_properties = options_.version == protocol_version::mqtt_5_0;
  const auto length = 2 + topic.size() + (c.window ? 2 : 0)
                      + (has_properties ? 1 : 0) + sending_.payload;
  header_.clear();
  header_.push_back(
    static_cast<std::uint8_t>(first_byte::publish | options_.qos << 1));
  append_variable_int(header_, static_cast<std::uint32_t>(length));
  append_string(header_, topic);
  c.out.append(header_);
  if (c.window) {
    const auto id = c.window->open();
    state.stamps[c.window->place(id)] = numbers.stamp;
    store_u16(c.out.extend(2), id);
  } else {
    ++state.accepted;
  }
  if (has_properties)
    *c.out.extend(1) = 0;
  std::memcpy(c.out.extend(sizeof numbers), &numbers, sizeof numbers);
  const auto place = published++ * sending_.payload % filling_places;
  state.unwritten =
    bytes_view{filling_}.subspan(place, sending_.payload - sizeof numbers);
}

void fleet_senders::fill(client& c) {
  // The margin is for a last header, which would double the buffer.
  constexpr std::size_t full = sender_part_bytes - 512;
  const auto now = clock::now();
  auto& unwritten = senders_[c.index].unwritten;
  while (c.out.view().size() < full) {
    if (!unwritten.empty()) {
      const auto part = std::min(unwritten.size(), full - c.out.view().size());
      // The filling repeats, and a cluster would not send repeated bytes.
      copy_masked(
        c.out.extend(part), unwritten.first(part),
        (stream_of(c.index) * 0x1'0000'0001ULL + senders_[c.index].begun)
          * 0x9e37'79b9'7f4a'7c15ULL);
      unwritten = unwritten.subspan(part);
    } else if (can_begin(c, now)) {
      begin_publish(c, now);
    } else {
      return;
    }
  }
  loop_->queue(c);
}

void fleet_senders::acknowledged(client& c, std::uint16_t packet_id,
                                 std::uint8_t reason) {
  auto& state = senders_[c.index];
  ++acknowledgements;
  ++state.accepted;
  if (reason >= 0x80)
    ++refused;
  const auto stamp = state.stamps[c.window->place(packet_id)];
  if (schedule_.measures(stamp))
    latency.record(to_stamp(loop_->read_at()) - stamp);
  loop_->queue(c);
}

} // namespace troupe::bench
