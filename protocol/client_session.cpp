#include "protocol/client_session.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::protocol {

namespace {

/// Never 0.
std::uint32_t wrapping_ms(time_point at) noexcept {
  const auto since_start =
    std::chrono::duration_cast<std::chrono::milliseconds>(
      at.time_since_epoch());
  return static_cast<std::uint32_t>(since_start.count()) | 1U;
}

} // namespace

std::uint16_t client_session::start(outbound&& x) {
  const auto identifier = next_identifier_;
  const bool again = reuses_identifiers_ && x.qos == qos::at_least_once;
  in_flight_.push_back(
    {std::move(x), identifier, in_flight::state::sent, true});
  ++unacknowledged_;
  ++open_;
  if (!again)
    take_identifier();
  return identifier;
}

void client_session::restore(in_flight&& x) {
  // Identifiers in the ring follow each other, so the holes of what was
  // settled meanwhile are filled with settled entries.
  if (in_flight_.empty())
    next_identifier_ = x.packet_identifier;
  while (next_identifier_ != x.packet_identifier) {
    in_flight_.push_back(
      {{}, next_identifier_, in_flight::state::settled, false});
    take_identifier();
  }
  x.uses_quota = false;
  if (x.now == in_flight::state::sent)
    x.now = in_flight::state::waiting;
  if (x.now == in_flight::state::waiting)
    ++waiting_;
  in_flight_.push_back(std::move(x));
  ++open_;
  take_identifier();
}

const client_session::in_flight* client_session::next_resend() {
  if (waiting_ == 0 || unacknowledged_ >= send_quota_)
    return nullptr;
  for (; resend_at_ < in_flight_.size(); ++resend_at_)
    if (in_flight_[resend_at_].now == in_flight::state::waiting)
      return &in_flight_[resend_at_];
  return nullptr;
}

const client_session::in_flight* client_session::take_resend() {
  if (next_resend() == nullptr)
    return nullptr;
  auto& x = in_flight_[resend_at_++];
  x.now = in_flight::state::sent;
  x.uses_quota = true;
  --waiting_;
  ++unacknowledged_;
  return &x;
}

bool client_session::note_written(std::uint16_t packet_identifier,
                                  time_point now) noexcept {
  auto* const sent = find(packet_identifier);
  if (sent == nullptr)
    return false;
  sent->written_at_ms = wrapping_ms(now);
  return !std::exchange(is_polled_, true);
}

std::vector<std::uint16_t> client_session::overdue(time_point now) const {
  std::vector<std::uint16_t> identifiers;
  const auto now_ms = wrapping_ms(now);
  for_each_in_flight([&](const in_flight& sent) {
    if (sent.written_at_ms != 0
        && now_ms - sent.written_at_ms >= retry_interval_s_ * 1'000U)
      identifiers.push_back(sent.packet_identifier);
  });
  return identifiers;
}

client_session::victim client_session::make_room(outbound& x) {
  const bool is_qos0 = x.qos == qos::at_most_once;
  if (is_qos0 && !queue_qos0_)
    return {std::move(x), drop_reason::qos0_slow, true};
  if (!queue_full() || queue_.empty())
    return {};
  std::size_t at = 0;
  if (queued_qos0_ > 0)
    while (queue_[at].qos != qos::at_most_once)
      ++at;
  else if (is_qos0)
    return {std::move(x), drop_reason::qos0_slow, true};
  victim gone{
    std::move(queue_[at]),
    queued_qos0_ > 0 ? drop_reason::qos0_slow : drop_reason::queue_full, false};
  queue_bytes_ -= gone.lost.message->memory();
  if (gone.lost.qos == qos::at_most_once)
    --queued_qos0_;
  queue_.erase(at);
  return gone;
}

void client_session::append(outbound&& x) {
  queue_bytes_ += x.message->memory();
  queued_qos0_ += x.qos == qos::at_most_once ? 1 : 0;
  queue_.push_back(std::move(x));
}

const outbound* client_session::next_queued() {
  if (queue_.empty()
      || (queue_.front().qos != qos::at_most_once && !may_send()))
    return nullptr;
  return &queue_.front();
}

bool client_session::take_queued(outbound& out) {
  if (next_queued() == nullptr)
    return false;
  auto& head = queue_.front();
  queue_bytes_ -= head.message->memory();
  if (head.qos == qos::at_most_once)
    --queued_qos0_;
  out = std::move(head);
  queue_.pop_front();
  return true;
}

client_session::in_flight*
client_session::find(std::uint16_t packet_identifier) noexcept {
  if (in_flight_.empty() || packet_identifier == 0)
    return nullptr;
  // Identifiers run 1..65535 and wrap; the ring holds a run of them.
  const auto first = in_flight_.front().packet_identifier;
  const std::size_t at = packet_identifier >= first
                           ? std::size_t{packet_identifier} - first
                           : std::size_t{65'535} - first + packet_identifier;
  if (at >= in_flight_.size() || in_flight_[at].now == in_flight::state::settled
      || in_flight_[at].now == in_flight::state::waiting)
    return nullptr;
  return &in_flight_[at];
}

client_session::ack_answer client_session::settle(in_flight& x) noexcept {
  ack_answer answer{ack::settled, std::move(x.what)};
  x.now = in_flight::state::settled;
  unacknowledged_ -= x.uses_quota ? 1 : 0;
  --open_;
  while (!in_flight_.empty()
         && in_flight_.front().now == in_flight::state::settled) {
    in_flight_.pop_front();
    resend_at_ -= resend_at_ > 0 ? 1 : 0;
  }
  // Acknowledgements come in runs, for messages that have left the cache.
  constexpr std::size_t ahead = 3;
  if (in_flight_.size() > ahead)
    __builtin_prefetch(in_flight_[ahead].what.message.get());
  return answer;
}

client_session::ack_answer
client_session::on_puback(std::uint16_t packet_identifier) {
  auto* x = find(packet_identifier);
  if (x == nullptr || x->what.qos != qos::at_least_once)
    return {};
  return settle(*x);
}

client_session::ack_answer
client_session::on_pubrec(std::uint16_t packet_identifier, bool failed) {
  auto* x = find(packet_identifier);
  if (x == nullptr || x->what.qos != qos::exactly_once)
    return {};
  if (x->now == in_flight::state::released)
    return {failed ? ack::unknown : ack::repeated, {}};
  if (failed)
    return settle(*x);
  x->now = in_flight::state::released;
  x->written_at_ms = 0;
  ack_answer answer{ack::release, {}};
  answer.settled.position = x->what.position;
  return answer;
}

client_session::ack_answer
client_session::on_pubcomp(std::uint16_t packet_identifier) {
  auto* x = find(packet_identifier);
  if (x == nullptr || x->now != in_flight::state::released)
    return {};
  return settle(*x);
}

client_session::inbound
client_session::on_publish_qos2(std::uint16_t packet_identifier,
                                std::size_t at_qos1) {
  // Mostly the greatest so far, and released in their order.
  const auto at =
    awaiting_release_.empty() || awaiting_release_.back() < packet_identifier
      ? awaiting_release_.end()
      : std::lower_bound(awaiting_release_.begin(), awaiting_release_.end(),
                         packet_identifier);
  if (at != awaiting_release_.end() && *at == packet_identifier)
    return inbound::duplicate;
  if (!may_receive(at_qos1)
      || (awaiting_release_max_ != 0 && begun_here() >= awaiting_release_max_))
    return inbound::too_many;
  awaiting_release_.insert(at, packet_identifier);
  return inbound::fresh;
}

bool client_session::on_pubrel(std::uint16_t packet_identifier) {
  const auto at = std::lower_bound(awaiting_release_.begin(),
                                   awaiting_release_.end(), packet_identifier);
  if (at == awaiting_release_.end() || *at != packet_identifier)
    return false;
  awaiting_release_.erase(at);
  return true;
}

void client_session::restore_awaiting_release(std::vector<std::uint16_t> ids) {
  awaiting_release_ = std::move(ids);
  std::sort(awaiting_release_.begin(), awaiting_release_.end());
  resumed_ = static_cast<std::uint16_t>(awaiting_release_.size());
}

} // namespace troupe::protocol
