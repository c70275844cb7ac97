#include "cluster/links/link_end.hpp"

#include "cluster/links/refusals.hpp"

#include <algorithm>
#include <cassert>
#include <cstring>
#include <utility>

namespace troupe::cluster::links {

namespace {

constexpr std::size_t hello_frame_max = 4'096;
constexpr std::size_t frame_max = 1'048'576;
/// Bytes of a message in one frame. The receiver copies a frame once more if it
/// does not come in one read, which is rare for small ones.
constexpr std::size_t part_max = 16'384;
/// A reference takes credit for its bytes, so it is below `frame_max` too.
constexpr std::size_t reference_max = 524'288;
/// What a waiting message takes beside its bytes, so that empty ones count.
constexpr std::size_t allowance = 64;
/// Whatever is sent is a sign of life. Once in so many intervals a ping goes
/// all the same, to measure the round trip.
constexpr int intervals_per_measurement = 16;

bool is_aligned(const std::uint8_t* x) {
  return reinterpret_cast<std::uintptr_t>(x) % alignof(std::uint64_t) == 0;
}

std::string seconds(std::chrono::milliseconds x) {
  return std::to_string(x.count()) + " ms";
}

} // namespace

link_end::link_end(link_events& events, const link_limits& limits, hello own,
                   role its, node_id expected, time_point now)
  : events_(events),
    limits_(limits),
    own_(std::move(own)),
    role_(its),
    expected_(expected),
    hello_due_(its == role::dials),
    began_(now),
    heard_(now),
    ticked_(now),
    next_ping_(now) {
  own_.window = granted_ = limits.window;
  own_.message_max = limits.message_max;
  own_.keeps_history = limits.history_max != 0;
}

// ---- what comes -------------------------------------------------------------

void link_end::receive(bytes_view in, time_point now) {
  if (!in.empty())
    heard_ = now;
  try {
    while (!in.empty() && !has_ended()) {
      const auto most = is_up() ? frame_max : hello_frame_max;
      const auto checked = [&](bytes_view begin) {
        const auto size = frame_size(begin);
        if (size && *size > most)
          throw frame_error{"a frame of " + std::to_string(*size) + " bytes; "
                            + std::to_string(most) + " are allowed here"};
        return size;
      };
      if (partial_.empty() && is_aligned(in.data()))
        if (const auto size = checked(in); size && *size <= in.size()) {
          take(in.first(*size), now);
          in = in.subspan(*size);
          continue;
        }
      // No more than the frame needs: what follows may be read in place.
      const auto needed = checked(partial_).value_or(frame_header);
      const auto taken = std::min(needed - partial_.size(), in.size());
      partial_.insert(partial_.end(), in.begin(),
                      in.begin() + static_cast<std::ptrdiff_t>(taken));
      in = in.subspan(taken);
      if (checked(partial_) == partial_.size()) {
        take(partial_, now);
        partial_.clear();
      }
    }
  } catch (const frame_error& e) {
    if (theirs_)
      end(cause::malformed, who(*theirs_) + " and " + who(own_)
                              + " have a protocol error: " + e.what());
    else
      end(
        cause::no_link,
        "this port is for the nodes of a cluster, and the peer is not a node: "
          + std::string{e.what()});
  }
}

void link_end::take(bytes_view bytes, time_point now) {
  const auto x = read_frame(bytes);
  if (const auto* its = std::get_if<ending>(&x))
    return finish(*its, false);
  if (phase_ == phase::hello) {
    const auto* its = std::get_if<hello>(&x);
    if (its == nullptr)
      throw frame_error{"it sent no hello message"};
    return take_hello(*its);
  }
  if (phase_ == phase::welcome) {
    if (!std::holds_alternative<welcome>(x))
      throw frame_error{"it neither accepted nor refused the hello message"};
    return come_up();
  }
  if (const auto* a = std::get_if<part>(&x)) {
    take_part(*a, bytes.size(), false);
  } else if (const auto* known = std::get_if<reference>(&x);
             known != nullptr && history_) {
    const auto earlier = history_->resolve(known->source);
    take_part({known->channel, known->left, earlier},
              bytes.size() + earlier.size(), true);
  } else if (const auto* notice = std::get_if<retired>(&x);
             notice != nullptr && history_) {
    history_->receive(*notice);
  } else if (const auto* b = std::get_if<credit>(&x)) {
    may_send_ = std::max(may_send_, b->total);
  } else if (const auto* c = std::get_if<ping>(&x)) {
    pong_due_ = c->number;
  } else if (const auto* d = std::get_if<pong>(&x)) {
    if (ping_sent_ && d->number == ping_)
      counters_.round_trip =
        std::max(std::chrono::microseconds{1},
                 std::chrono::duration_cast<std::chrono::microseconds>(
                   now - *std::exchange(ping_sent_, std::nullopt)));
  } else if (!std::holds_alternative<std::monostate>(x)) {
    throw frame_error{"it sent a second hello message, or a frame that the "
                      "handshake did not allow"};
  }
}

void link_end::take_hello(const hello& x) {
  theirs_ = x;
  if (role_ == role::is_dialed)
    own_.lane = x.lane; // whoever dials chooses
  auto refused = compare(own_, x, expected_);
  // Both ends check the certificate and the hello before they believe a
  // recovery, so the end that was dialed introduces itself before it refuses.
  const bool recovery = refused && refused->why == cause::superseded;
  if (!refused || recovery)
    if (auto verdict = events_.judge(x, own_))
      refused = std::move(verdict);
  if (has_ended()) // by the owner, meanwhile
    return;
  if (refused) {
    finish(*refused, true);
    hello_due_ =
      recovery && role_ == role::is_dialed && refused->why == cause::superseded;
    return;
  }
  may_send_ = x.window;
  if (role_ == role::is_dialed) {
    hello_due_ = true;
    phase_ = phase::welcome;
  } else {
    welcome_due_ = true;
    come_up();
  }
}

void link_end::come_up() {
  phase_ = phase::up;
  if (own_.lane == lane::bulk && own_.keeps_history && theirs_->keeps_history)
    history_.emplace(limits_.history_max);
  events_.on_up(*theirs_);
}

void link_end::take_part(const part& x, std::size_t cost, bool is_reference) {
  received_ += cost;
  // A frame may begin with the last byte of credit.
  if (own_.lane == lane::bulk && received_ >= granted_ + frame_max)
    throw frame_error{"it sent more than its flow control credit allows"};
  if (!message_) {
    if (x.left > limits_.message_max
        || x.bytes.size() > limits_.message_max - x.left)
      throw frame_error{"a message is longer than the "
                        + std::to_string(limits_.message_max)
                        + " bytes that are allowed"};
    if (x.left == 0 && !is_reference) {
      deliver(x.channel, x.bytes, 0);
      return grant();
    }
    message_.emplace(incoming{x.channel, x.left + x.bytes.size(), {}});
    message_->bytes.reserve(x.left + x.bytes.size());
  }
  auto& whole = *message_;
  if (x.channel != whole.channel || x.bytes.empty()
      || x.bytes.size() > whole.left || x.left != whole.left - x.bytes.size())
    throw frame_error{"the fragments of a message do not match"};
  whole.left = x.left;
  whole.bytes.append(reinterpret_cast<const char*>(x.bytes.data()),
                     x.bytes.size());
  whole.referred += is_reference ? x.bytes.size() : 0;
  if (whole.left == 0) {
    auto done = std::move(whole);
    message_.reset();
    deliver(done.channel, base::shared_bytes::adopt(std::move(done.bytes)),
            done.referred);
  }
  grant();
}

void link_end::deliver(std::uint16_t channel, const base::shared_bytes& bytes,
                       std::size_t referred) {
  if (history_ && bytes.size() - referred >= message_history::new_bytes_min)
    history_->add(message_history::direction::received, bytes, heard_);
  ++counters_.messages_received;
  held_ += bytes.size(); // before: the owner may release them from elsewhere
  if (events_.on_message(channel, bytes))
    held_ -= std::min<std::uint64_t>(held_, bytes.size());
}

void link_end::release(std::size_t bytes) {
  held_ -= std::min<std::uint64_t>(held_, bytes);
  if (is_up())
    grant();
}

/// Lets the peer send on, in steps that are worth a frame.
void link_end::grant() {
  if (own_.lane != lane::bulk || held_ >= limits_.window)
    return;
  const auto total = received_ + limits_.window - held_;
  if (total >= granted_ + std::max<std::size_t>(limits_.window / 4, 1)) {
    granted_ = total;
    credit_due_ = true;
  }
}

// ---- what passes ------------------------------------------------------------

void link_end::tick(time_point now) {
  // After a pause of this process it is not the peer who was silent.
  if (now - ticked_ > limits_.silence_max / 2)
    heard_ = std::max(heard_, now - limits_.silence_max / 2);
  const auto before = std::exchange(ticked_, now);
  if (has_ended())
    return;
  if (!is_up()) {
    if (now - began_ >= limits_.handshake_timeout)
      end(cause::silent, "the handshake did not finish within "
                           + seconds(limits_.handshake_timeout));
    return;
  }
  if (now - heard_ >= limits_.silence_max)
    return end(cause::silent, "received nothing from " + who(*theirs_) + " for "
                                + seconds(limits_.silence_max)
                                + ": the node hangs, or the network is down");
  if (history_)
    history_->tick(now);
  const auto period = intervals_per_measurement * limits_.ping_interval;
  if (now >= next_ping_ || ping_ == 0
      || (now - began_) / period != (before - began_) / period) {
    ping_due_ = true;
    next_ping_ = now + limits_.ping_interval;
  }
}

void link_end::end(cause why, std::string text) {
  if (!has_ended())
    finish({why, std::move(text)}, true);
}

void link_end::lost(cause why, std::string text) {
  ending_due_.reset();
  if (!has_ended())
    finish({why, std::move(text)}, false);
}

void link_end::finish(const ending& why, bool tell) {
  phase_ = phase::ended;
  // A peer that has been told nothing yet reads this as the answer.
  hello_due_ = welcome_due_ = credit_due_ = ping_due_ = false;
  pong_due_.reset();
  if (tell)
    ending_due_ = why;
  queue_.clear();
  waiting_ = 0;
  message_.reset();
  history_.reset();
  events_.on_end(why);
}

// ---- what goes --------------------------------------------------------------

bool link_end::send(std::uint16_t channel, std::string bytes) {
  const auto size = bytes.size() + allowance;
  if (!is_up() || bytes.size() > theirs_->message_max
      || (own_.lane == lane::consensus && waiting_ != 0
          && waiting_ + size > limits_.consensus_queue_max)) {
    ++counters_.messages_dropped;
    return false;
  }
  waiting_ += size;
  queue_.push_back({channel, std::move(bytes)});
  check_full();
  return true;
}

void link_end::check_full() {
  if (own_.lane != lane::bulk)
    return;
  const bool full =
    waiting_ > (full_ ? limits_.bulk_queue_full / 2 : limits_.bulk_queue_full);
  if (full != std::exchange(full_, full))
    events_.on_full(full);
}

bool link_end::may_send_part() const noexcept {
  return !queue_.empty() && (own_.lane == lane::consensus || sent_ < may_send_);
}

bool link_end::has_output() const noexcept {
  return hello_due_ || welcome_due_ || credit_due_ || ping_due_ || pong_due_
         || ending_due_ || may_send_part()
         || (history_ && history_->has_notice());
}

void link_end::output(std::vector<std::uint8_t>& to, std::size_t room,
                      time_point now) {
  if (has_output())
    next_ping_ = now + limits_.ping_interval;
  if (std::exchange(hello_due_, false))
    write_frame(to, own_);
  if (std::exchange(welcome_due_, false))
    write_frame(to, welcome{});
  if (const auto number = std::exchange(pong_due_, std::nullopt))
    write_frame(to, pong{*number});
  if (std::exchange(ping_due_, false)) {
    // One that was not answered yet is still the one to be measured.
    if (!ping_sent_) {
      ++ping_;
      ping_sent_ = now;
    }
    write_frame(to, ping{ping_});
  }
  if (std::exchange(credit_due_, false))
    write_frame(to, credit{granted_});
  while (to.size() < room && may_send_part())
    write_part(to, now);
  if (history_ && history_->has_notice())
    write_frame(to, history_->take_notice());
  if (const auto why = std::exchange(ending_due_, std::nullopt))
    write_frame(to, *why);
  check_full();
}

void link_end::find_match(bytes_view message) {
  match_.reset();
  if (history_ && message.size() >= message_history::new_bytes_min)
    match_ = history_->find(message, sent_of_first_);
}

void link_end::write_part(std::vector<std::uint8_t>& to, time_point now) {
  const auto& first = queue_.front();
  const bytes_view message{
    reinterpret_cast<const std::uint8_t*>(first.bytes.data()),
    first.bytes.size()};
  if (sent_of_first_ == 0
      || (match_ && history_
          && (match_->source.size == 0
              || !history_->may_refer_to(match_->source))))
    find_match(message);
  const auto rest = message.subspan(sent_of_first_);
  const auto before = to.size();
  std::size_t size = 0;
  if (match_ && match_->at == sent_of_first_) {
    auto slice = match_->source;
    size = slice.size = std::min<std::size_t>(slice.size, reference_max);
    write_frame(to, reference{first.channel, rest.size() - size, slice});
    match_->at += size;
    match_->source.offset += size;
    match_->source.size -= size;
    referred_of_first_ += size;
    sent_ += size;
  } else {
    size =
      std::min(match_ ? match_->at - sent_of_first_ : rest.size(), part_max);
    write_frame(to, part{first.channel, rest.size() - size, rest.first(size)});
  }
  sent_ += to.size() - before;
  sent_of_first_ += size;
  if (size == rest.size())
    finish_first(now);
}

void link_end::finish_first(time_point now) {
  auto& bytes = queue_.front().bytes;
  assert(sent_of_first_ == bytes.size() && referred_of_first_ <= bytes.size());
  waiting_ -= bytes.size() + allowance;
  if (history_
      && bytes.size() - referred_of_first_ >= message_history::new_bytes_min)
    history_->add(message_history::direction::sent,
                  base::shared_bytes::adopt(std::move(bytes)), now);
  queue_.pop_front();
  sent_of_first_ = referred_of_first_ = 0;
  ++counters_.messages_sent;
}

} // namespace troupe::cluster::links
