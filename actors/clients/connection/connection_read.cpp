// Reads a connection's socket, and takes its packets one after the other.

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/connection_claim.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "protocol/repair.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <cerrno>
#include <limits>

namespace troupe::actors {

using protocol::packet_type;
using protocol::reason_code;

namespace {

/// Automatic subscriptions would overwrite a request that overtook them.
bool follows_auto_subscriptions(const session& of, packet_type next) noexcept {
  return (next == packet_type::subscribe || next == packet_type::unsubscribe)
         && of.requests().any_automatic();
}

/// @param in  begins with the packet that `protocol::next_frame` has refused.
packet_handler::dismissal frame_violation(reason_code why,
                                          protocol::bytes_view in,
                                          const listener_state& listener,
                                          bool is_logging_in) {
  const auto& rules = listener.mqtt();
  const bool early = is_logging_in
                     && rules.max_connect_size < rules.max_packet_size
                     && why == reason_code::packet_too_large;
  return packet_handler::dismissal::violation(
    why, early ? "too large a CONNECT: mqtt.max_connect_size allows "
                   + std::to_string(rules.max_connect_size) + " bytes"
               : wrong_frame(why, in, listener));
}

} // namespace

// ---- bytes -----------------------------------------------------------------

void connection::on_ready(std::uint32_t events) {
  // Whatever throws here ends this client only.
  const caf::strong_actor_ptr keep{ctrl()};
  try {
    if ((events & EPOLLOUT) != 0 && stream_.is_open())
      write(true);
    constexpr std::uint32_t ended = EPOLLRDHUP | EPOLLHUP | EPOLLERR;
    if ((events & (EPOLLIN | ended)) == 0 || !stream_.is_open())
      return;
    // A WebSocket ping is no packet, but its client is not idle.
    if (keep_alive_ == 0
        && scope_.options().websocket_idle_timeout.count() != 0)
      last_heard_ = here().now();
    const bool has_waited = state_.waits();
    if (stream_.is_opening())
      open_on((events & ended) != 0);
    else if (!stream_.is_paused())
      read((events & ended) != 0);
    if (has_waited && left_unread_ && stream_.is_open()
        && stream_.set_paused(true))
      watch_again();
  } catch (const std::exception& e) {
    report_crash(e.what());
    end(false, false, {"internal error"});
  }
}

void connection::read(bool to_the_end) {
  auto& numbers = here().numbers();
  const auto budget = state_.read_budget(here().tuning().read_budget);
  const bool is_leaving = state_.is_leaving();
  auto& blocks = here().reads();
  std::size_t taken = 0;
  stream_.begin_reading(to_the_end);
  while (stream_.is_open() && !stream_.is_paused()) {
    // Others get their turn, or an answer is waited for: what is left is told
    // again.
    const bool is_ahead = state_.waits();
    const auto allowed = read_limit();
    left_unread_ = allowed == 0;
    if (left_unread_) {
      if (access_.holds())
        arm_timer(); // for `connection_timer::ping`
      return;
    }
    if (taken >= budget
        || (taken != 0 && !is_leaving && here().slice().over())) {
      if (!is_leaving) // else it was heard to the end
        watch_again();
      return;
    }
    const auto unfinished = input_.size();
    const auto kept =
      !is_ahead && unfinished <= protocol::read_blocks::most_before
        ? unfinished
        : std::size_t{0};
    auto* const buffer = blocks.next(kept);
    const auto room = std::min(allowed, blocks.room());
    const auto got = stream_.receive({buffer + kept, room}, numbers);
    if (state_.phase() == connection_phase::opening && !stream_.is_opening()) {
      state_.begin_login();
      connected_at_ = here().now(); // a CONNECT is waited for from here on
      arm_timer();
    }
    if (got <= 0) {
      if (got == -EINTR)
        continue;
      if (got == -EAGAIN) {
        if (stream_.wants_flush())
          wants_flush(); // an answer of its own
      } else if (is_ahead) {
        input_.set_stream_end(got);
      } else {
        stream_failed(stream_.read_failure(got, numbers));
      }
      return;
    }
    count(numbers.reads);
    const auto fresh = static_cast<std::size_t>(got);
    here().has_read(fresh);
    input_.count_received(fresh);
    state_.has_read(fresh);
    if (kept != 0) // the packet goes on where it broke off
      input_.move_to(buffer);
    take({buffer, kept + fresh});
    // A large packet on a slow way is no silence, a byte now and then is.
    constexpr std::size_t part = 4'096;
    if (input_.size() / part > unfinished / part)
      last_heard_ = here().now();
    if (scope_.options().bytes_rate.count != 0 && !is_ahead)
      charge({.bytes = fresh});
    blocks.used(kept + fresh);
    if (stream_.is_plain() && fresh < room && !to_the_end)
      return; // nothing more for now: what comes is told
    taken += fresh;
  }
}

std::size_t connection::read_limit() {
  switch (state_.may_read()) {
  case wait_state::reading::throttled:
    return throttle_.read_limit(here().gate(), input_.size());
  case wait_state::reading::unthrottled:
    return std::numeric_limits<std::size_t>::max();
  case wait_state::reading::ahead:
    return input_.room_ahead(
      here().gate().ahead_budget(),
      {.unread = stream_.unread_bytes(),
       .is_consumer = session_->rules().unacknowledged() != 0,
       .has_bytes_rate = scope_.options().bytes_rate.count != 0});
  case wait_state::reading::nothing:
    break;
  }
  return 0;
}

// ---- packets ---------------------------------------------------------------

void connection::take(protocol::bytes_view fresh) {
  const bool is_ahead = state_.waits() && !fresh.empty();
  if (is_ahead) {
    input_.add_ahead(fresh);
  } else if (!state_.waits()) {
    if (!fresh.empty())
      feeds_.reset();
    if (!input_.consume(fresh, [this](auto in) { return consume(in); }))
      return;
  }
  if (!input_.empty())
    hold_buffers();
  if (!state_.waits() || !state_.may_pass(packet_type::puback))
    return;
  const auto packet_max = std::max(told_packet_max_, limits().max_packet_size);
  const auto found = input_.extract(here().gate().ahead_budget(), version_,
                                    packet_max, is_lenient_);
  if (is_ahead && found.may_have_subscribe)
    feeds_.expire();
  for (auto rest = found.packets.view(); !rest.empty();) {
    auto packet = *protocol::next_lenient_frame(rest, packet_max).value();
    protocol::byte_buffer repaired;
    if (is_lenient_)
      deviations_.add(protocol::repair_packet(packet, version_, repaired),
                      here().numbers());
    count(here().numbers().packets_received);
    here().slice().did(1);
    if (!on_packet(packet))
      return;
    rest = rest.subspan(packet.size);
  }
}

std::optional<std::size_t> connection::consume(protocol::bytes_view in) {
  std::size_t used = 0;
  while (used < in.size() && !state_.waits()) {
    const auto rest = in.subspan(used);
    const auto& rules = limits();
    // What a client was told holds for it, also after a reload.
    const std::size_t packet_max =
      login_ ? std::min(rules.max_connect_size, rules.max_packet_size)
             : std::max(told_packet_max_, rules.max_packet_size);
    auto frame = is_lenient_ ? protocol::next_lenient_frame(rest, packet_max)
                             : protocol::next_frame(rest, packet_max);
    if (!frame) {
      dismiss(frame_violation(frame.error(), rest, scope_, login_ != nullptr));
      return std::nullopt;
    }
    if (!frame.value()) {
      if (state_.can_hold(wait_reason::gate, protocol::frame{rest[0]}.type())
          && throttle_.waits_for_memory(*this, stream_.descriptor(), rest,
                                        gate_wait_))
        wait_for(wait_reason::gate);
      break;
    }
    if (state_.skips(frame.value()->type())) [[unlikely]] {
      used += frame.value()->size;
      continue;
    }
    if (offer(*frame.value(), rest.size()))
      used += frame.value()->size;
    if (!stream_.is_open())
      return std::nullopt;
    if (state_.waits())
      break;
    auto& slice = here().slice();
    slice.did(1);
    if (slice.over()) {
      here().stop_reading();
      if (used < in.size() && wait_for(wait_reason::turn))
        here().read_later(self_);
    }
  }
  if (is_lenient_ && !packets_.is_done_in_part())
    deviations_.release_packet();
  if (used != 0)
    last_heard_ = here().now();
  return used;
}

[[gnu::always_inline]] inline bool connection::offer(protocol::frame& in,
                                                     std::size_t buffered) {
  const bool is_continued = packets_.is_done_in_part();
  protocol::deviation_set repaired;
  if (is_lenient_)
    repaired = deviations_.repair(in, version_, is_continued);
  if (session_ != nullptr && !is_continued)
    if (const auto reason = reason_to_wait(in, buffered)) {
      wait_for(*reason);
      // The answer may come before this call returns, and must find the wait.
      if (*reason == wait_reason::shards)
        session_->publisher().hurry(*session_);
      return false;
    }
  const bool was_held = access_.begin_packet();
  if (!was_held && !is_continued) {
    count(here().numbers().packets_received);
    if (!repaired.empty())
      deviations_.add(repaired, here().numbers());
  }
  if (!on_packet(in))
    return false;
  // One that is held is looked at again once the answer is there, and one
  // that is done in part in another turn.
  const bool held = session_ != nullptr && access_.end_packet();
  return !held && !packets_.is_done_in_part();
}

[[gnu::always_inline]] inline std::optional<wait_reason>
connection::reason_to_wait(const protocol::frame& in, std::size_t buffered) {
  const auto type = in.type();
  if (!request_packets.contains(type))
    return std::nullopt;
  if (claim_ != client_events::claim_result::committed
      && state_.can_hold(wait_reason::claim, type)
      && shard::holds(shard::rule::publishes_wait_for_claims)) {
    note_claim(view(), false);
    return wait_reason::claim;
  }
  if ((session_->awaits_shards(type)
       || session_->publisher().holds_back(*session_, in)
       || follows_auto_subscriptions(*session_, type))
      && state_.can_hold(wait_reason::shards, type))
    return wait_reason::shards;
  if (type == packet_type::publish) {
    // A leaving client is charged too, and the other publishers pay for it.
    if (mount_size_ != 0 && !access_.was_held()
        && throttle_.charge_tenant(*this, in.size,
                                   state_.can_hold(wait_reason::pace, type)))
      return wait_reason::pace;
    // A PUBLISH that returns from a hook has had its turn.
    if (throttle_.needs_gate(here().gate()) && access_.hook_answer() == nullptr
        && throttle_.waits_for_gate(
          *this, state_.can_hold(wait_reason::gate, type) ? session_ : nullptr,
          in, buffered, gate_wait_))
      return wait_reason::gate;
  } else if (state_.can_hold(wait_reason::feeds, type)
             && !access_.looks_again()) {
    const auto answered = callback([](connection& x) {
      if (!x.feeds_.count_answer())
        return;
      x.resume_input({wait_reason::feeds});
      if (x.input_.empty())
        x.feeds_.reset();
    });
    if (feeds_.holds(view(), *session_, in, version_, answered))
      return wait_reason::feeds;
  }
  return std::nullopt;
}

[[gnu::always_inline]] inline bool
connection::on_packet(const protocol::frame& in) {
  if (login_) {
    follow(login_->receive(in, input_.received() > in.size));
    return stream_.is_open();
  }
  if (session_ == nullptr)
    return false;
  const auto result = packets_.handle(
    {*this, *session_, access_, input_.size(), state_.is_taken_over()}, in);
  if (std::holds_alternative<packet_handler::handled>(result)) [[likely]]
    return stream_.is_open();
  if (const auto* held = std::get_if<packet_handler::held>(&result))
    wait_for(held->reason);
  else if (const auto* why = std::get_if<packet_handler::dismissal>(&result))
    dismiss(*why);
  else if (const auto* bye = std::get_if<packet_handler::farewell>(&result))
    end(bye->reason == reason_code::normal_disconnection, false,
        {"disconnected by the client", word_of(bye->reason), true,
         bye->user_properties});
  return stream_.is_open();
}

} // namespace troupe::actors
