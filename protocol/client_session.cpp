#include "protocol/client_session.hpp"

#include <algorithm>
#include <cassert>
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

[[gnu::flatten]] std::uint16_t client_session::start(outbound&& x) {
  if (earlier_ || is_sparse()) [[unlikely]]
    free_identifier();
  const auto identifier = next_identifier_;
  const bool again = reuses_identifiers_ && x.qos == qos::at_least_once;
  note_open(x);
  in_flight_.push_back(
    {std::move(x), identifier, in_flight::state::sent, true});
  ++unacknowledged_;
  if (!again)
    take_identifier();
  return identifier;
}

void client_session::note_open(const outbound& x) noexcept {
  ++open_;
  if (x.qos == qos::at_least_once && x.group == nullptr)
    has_qos1_news_ = true;
}

[[gnu::noinline]] void client_session::free_identifier() {
  assert(open_ < 65'535);
  while (true) {
    while (is_sparse()) {
      add_earlier(std::move(in_flight_.front()));
      in_flight_.front().now = in_flight::state::settled;
      pop_settled();
    }
    if (!earlier_ || !earlier_->by_identifier.contains(next_identifier_))
      return;
    if (!in_flight_.empty()) // Its identifiers follow each other.
      in_flight_.push_back(
        {{}, next_identifier_, in_flight::state::settled, false});
    take_identifier();
  }
}

void client_session::add_earlier(in_flight&& x) {
  if (!earlier_)
    earlier_ = std::make_unique<earlier_messages>();
  auto& all = earlier_->all;
  const auto added = all.insert(all.end(), std::move(x));
  earlier_->by_identifier.emplace(added->packet_identifier, added);
  if (earlier_->resend_at == all.end())
    earlier_->resend_at = added;
}

[[gnu::noinline]] void
client_session::erase_earlier(std::uint16_t packet_identifier) noexcept {
  const auto found = earlier_->by_identifier.extract(packet_identifier);
  if (!found)
    return;
  if (earlier_->resend_at == found.mapped())
    ++earlier_->resend_at;
  earlier_->all.erase(found.mapped());
  if (earlier_->all.empty())
    earlier_.reset();
}

void client_session::pop_settled() noexcept {
  while (!in_flight_.empty()
         && in_flight_.front().now == in_flight::state::settled) {
    in_flight_.pop_front();
    resend_at_ -= resend_at_ > 0 ? 1 : 0;
  }
}

std::size_t client_session::overtaken() const noexcept {
  auto last = in_flight_.size();
  while (last != 0 && in_flight_[last - 1].now != in_flight::state::settled)
    --last;
  return open_ - (in_flight_.size() - last);
}

client_session::in_flight& client_session::start_later(outbound&& x) {
  start(std::move(x));
  auto& added = in_flight_[in_flight_.size() - 1];
  added.now = in_flight::state::waiting;
  added.uses_quota = false;
  added.is_new = true;
  --unacknowledged_;
  ++waiting_;
  return added;
}

void client_session::restore(in_flight&& x) {
  assert(in_flight_.empty());
  if (entry_of(x.packet_identifier) != nullptr)
    return;
  next_identifier_ = x.packet_identifier;
  take_identifier();
  x.uses_quota = false;
  if (x.now == in_flight::state::sent)
    x.now = in_flight::state::waiting;
  if (x.now == in_flight::state::waiting)
    ++waiting_;
  note_open(x.what);
  add_earlier(std::move(x));
}

const client_session::in_flight* client_session::next_resend() {
  if (waiting_ == 0 || unacknowledged_ >= send_quota_)
    return nullptr;
  if (earlier_)
    for (auto& at = earlier_->resend_at; at != earlier_->all.end(); ++at)
      if (at->now == in_flight::state::waiting)
        return &*at;
  // NOLINTNEXTLINE(bugprone-too-small-loop-variable): 16-bit identifiers
  for (; resend_at_ < in_flight_.size(); ++resend_at_)
    if (in_flight_[resend_at_].now == in_flight::state::waiting)
      return &in_flight_[resend_at_];
  return nullptr;
}

const client_session::in_flight* client_session::take_resend() {
  const auto* next = next_resend();
  return next == nullptr ? nullptr : &take_resend(next->packet_identifier);
}

const client_session::in_flight&
client_session::take_resend(std::uint16_t packet_identifier) {
  assert(awaits_resend(packet_identifier));
  auto& x = *entry_of(packet_identifier);
  x.now = in_flight::state::sent;
  x.uses_quota = true;
  --waiting_;
  ++unacknowledged_;
  return x;
}

bool client_session::awaits_resend(std::uint16_t packet_identifier) noexcept {
  const auto* x = entry_of(packet_identifier);
  return x != nullptr && x->now == in_flight::state::waiting;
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
  if (!is_at_drop_limit()) {
    if (!is_qos0)
      return {};
    // Such a queue may be too long to search for its oldest QoS 0 message.
    if (queued_qos0_ != queue_.size())
      return {std::move(x), drop_reason::qos0_slow, true};
  }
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
  if (queue_.empty() || waiting_ != 0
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

outbound client_session::take_queued_at(std::size_t index) {
  assert(index < queue_.size());
  auto taken = std::move(queue_[index]);
  queue_.erase(index);
  queue_bytes_ -= taken.message->memory();
  if (taken.qos == qos::at_most_once)
    --queued_qos0_;
  return taken;
}

client_session::in_flight*
client_session::entry_of(std::uint16_t packet_identifier) noexcept {
  if (earlier_) [[unlikely]]
    if (const auto found = earlier_->by_identifier.find(packet_identifier);
        found != earlier_->by_identifier.end())
      return &*found->second;
  if (in_flight_.empty() || packet_identifier == 0)
    return nullptr;
  // Identifiers run 1..65535 and wrap; the ring holds a run of them.
  const auto first = in_flight_.front().packet_identifier;
  const std::size_t at = packet_identifier >= first
                           ? std::size_t{packet_identifier} - first
                           : std::size_t{65'535} - first + packet_identifier;
  return at < in_flight_.size() ? &in_flight_[at] : nullptr;
}

[[gnu::flatten]] client_session::in_flight*
client_session::find(std::uint16_t packet_identifier) noexcept {
  auto* const x = entry_of(packet_identifier);
  if (x == nullptr || x->now == in_flight::state::settled
      || x->now == in_flight::state::waiting)
    return nullptr;
  return x;
}

client_session::ack_answer client_session::settle(in_flight& x) noexcept {
  ack_answer answer{ack::settled, std::move(x.what)};
  x.now = in_flight::state::settled;
  unacknowledged_ -= x.uses_quota ? 1 : 0;
  --open_;
  if (answer.settled.qos == qos::at_least_once
      && answer.settled.group == nullptr)
    has_qos1_news_ = true;
  if (earlier_) [[unlikely]]
    erase_earlier(x.packet_identifier);
  pop_settled();
  // Acknowledgements come in runs, for messages that have left the cache.
  constexpr std::size_t ahead = 3;
  if (in_flight_.size() > ahead)
    __builtin_prefetch(in_flight_[ahead].what.message.get());
  return answer;
}

[[gnu::flatten]] client_session::ack_answer
client_session::on_puback(std::uint16_t packet_identifier) {
  auto* x = find(packet_identifier);
  if (x == nullptr || x->what.qos != qos::at_least_once)
    return {};
  return settle(*x);
}

[[gnu::flatten]] client_session::ack_answer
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

[[gnu::flatten]] client_session::ack_answer
client_session::on_pubcomp(std::uint16_t packet_identifier) {
  auto* x = find(packet_identifier);
  if (x == nullptr || x->now != in_flight::state::released)
    return {};
  return settle(*x);
}

} // namespace troupe::protocol
