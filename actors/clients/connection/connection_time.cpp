// When a connection waits, and for how long.

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/login/connect_queue.hpp"
#include "actors/clients/session/session.hpp"

#include <cassert>

namespace troupe::actors {

using protocol::reason_code;

namespace {

/// A silent leader must not keep clients from connecting.
constexpr std::chrono::milliseconds routes_timeout{200};

/// How often a blocked socket is asked for its peer's progress.
constexpr std::chrono::milliseconds progress_period{500};

/// Whether a hook or a failing ACL source may keep a PUBLISH for longer than a
/// takeover can wait for the owner of a session.
bool may_hold_long(client_reactor& on, const client_access& access,
                   const wait_state& state) {
  return (on.shared().clustered() && on.access().hooks != nullptr)
         || access.has_failed_packet() || state.waits_for(wait_reason::hook);
}

wait_state::time_point takeover_deadline(client_reactor& on,
                                         const client_access& access,
                                         const wait_state& state) {
  // A single node waits for any number of messages while the hooks answer.
  constexpr std::chrono::seconds hook_answer_timeout{5};
  const auto due = state.takeover_deadline(may_hold_long(on, access, state));
  return state.waits_for(wait_reason::hook) && !on.shared().clustered()
           ? std::max(due, access.held_since() + hook_answer_timeout)
           : due;
}

/// A client gives up if its PINGREQ has no answer, but memory limits how far
/// the connection reads ahead for one. Beyond that limit, it answers blindly.
wait_state::time_point blind_ping_deadline(std::uint16_t keep_alive,
                                           wait_state::time_point connected_at,
                                           wait_state::time_point last_at) {
  // Some clients wait much less than their Keep Alive for the answer.
  constexpr std::chrono::milliseconds interval_max{5'000};
  const std::chrono::milliseconds half{500 * keep_alive};
  return std::max(connected_at + half, last_at + std::min(half, interval_max));
}

std::chrono::milliseconds silence_max(std::uint16_t keep_alive,
                                      const mqtt_options& limits) noexcept {
  return std::chrono::milliseconds(static_cast<std::int64_t>(
    1000.0 * keep_alive * limits.keepalive_multiplier));
}

} // namespace

// ---- waiting ---------------------------------------------------------------

bool connection::wait_for(wait_reason reason) {
  const bool is_new = state_.begin(reason);
  if (state_.is_timed(reason))
    arm_timer();
  return is_new;
}

void connection::resume_input(wait_reasons ended) {
  if (!state_.end(ended))
    return;
  assert(state_.waits() || !access_.holds());
  last_heard_ = here().now(); // it was our own choice not to listen
  if (state_.is_leaving()) {
    feeds_.reset();
    stream_.set_paused(false);
  }
  if (!blocked() || writable() || is_inside(scope_)) {
    const bool was_paused = stream_.set_paused(false);
    if (std::exchange(left_unread_, false) || was_paused)
      watch_again();
  }
  if (!input_.empty())
    take({});
  const auto due = input_.settle(state_.waits());
  if (due.stream_end)
    return stream_failed(
      stream_.read_failure(*due.stream_end, here().numbers()));
  if (due.uncharged != 0 && scope_.options().bytes_rate.count != 0)
    charge({.bytes = due.uncharged});
  if (state_.is_leaving() && !state_.waits())
    give_way();
}

std::optional<std::uint64_t> connection::awaited_answer() const {
  if (!stream_.is_open())
    return std::nullopt;
  // CONNECT is consumed before it waits, so its position in the input would be
  // that of the next packet.
  if (login_ && login_->state().claims()) {
    const auto progress = here().connects().progress_before(self_);
    return progress ? std::uint64_t{1} << 60 | *progress
                    : std::uint64_t{1} << 63;
  }
  if (login_ && login_->state().awaits_registry())
    return std::uint64_t{1} << 59;
  if (state_.waits_for_shard())
    return std::uint64_t{1} << 63 | input_.position();
  const auto awaited =
    session_ != nullptr ? session_->awaited_answer() : std::nullopt;
  // Its turn comes as long as others get theirs.
  if (!awaited && state_.waits_for(wait_reason::gate))
    return std::uint64_t{1} << 61 | here().gate().turns();
  return awaited;
}

void connection::charge(const rate_use& used) {
  const bool is_over_rate =
    used.device
      ? throttle_.charge_request(*this, session_->client_id(), *used.device)
      : state_.can_hold(wait_reason::pace, protocol::packet_type::publish)
          && throttle_.charge(*this, used.messages, used.bytes);
  if (is_over_rate && wait_for(wait_reason::pace))
    count(here().numbers().paced);
}

void connection::slow_down(std::size_t bytes) {
  if (!state_.can_hold(wait_reason::pace, protocol::packet_type::publish))
    return;
  throttle_.slow_down(here(), session_->publisher(), bytes);
  if (wait_for(wait_reason::pace))
    count(here().numbers().overload_slowed);
}

void connection::publications_committed() {
  // Its shard is in the middle of something.
  // The packet counts as waiting until then, so a failed write does not end
  // the connection before its input is consumed.
  if (state_.waits_for(wait_reason::shards) || state_.is_leaving())
    here().post(
      callback([](connection& x) { x.resume_input({wait_reason::shards}); }));
}

void connection::admitted() {
  if (!stream_.is_open()) {
    throttle_.release(here().gate());
  } else if (state_.waits_for(wait_reason::gate)) {
    throttle_.admitted(here().now());
    guarded([this] { resume_input({wait_reason::gate}); });
  }
}

// ---- time ------------------------------------------------------------------

wait_state::time_point connection::deadline_of(connection_timer which) const {
  constexpr auto never = wait_state::time_point::max();
  switch (which) {
  case connection_timer::send:
    return blocked() ? writer_.blocked_since() + scope_.options().send_timeout
                     : never;
  case connection_timer::routes:
    // Automatic subscriptions hold CONNACK for as long as they would a SUBACK.
    return writer_.is_held() && !session_->requests().any_automatic()
             ? connected_at_ + routes_timeout
             : never;
  case connection_timer::takeover:
    return takeover_deadline(here(), access_, state_);
  case connection_timer::pace:
    return throttle_.paced_until();
  case connection_timer::access:
    return access_.deadline(here(), account());
  case connection_timer::handshake:
    return stream_.handshake_deadline().value_or(never);
  case connection_timer::login:
    return login_ ? login_->deadline() : never;
  case connection_timer::ping:
    return left_unread_ && keep_alive_ != 0 && access_.holds()
             ? blind_ping_deadline(keep_alive_, connected_at_,
                                   access_.blind_ping_at())
             : never;
  case connection_timer::keep_alive:
    break;
  }
  const auto allowed = keep_alive_ != 0
                         ? silence_max(keep_alive_, limits())
                         : scope_.options().websocket_idle_timeout;
  return allowed.count() != 0 ? last_heard_ + allowed : never;
}

void connection::arm_timer() {
  auto deadline = state_.next_deadline(
    [this](connection_timer which) { return deadline_of(which); });
  if (stream_.is_open()) {
    deadline = std::min(deadline, stream_.user_timeout_renewal());
    if (blocked() && !is_inside(scope_))
      deadline = std::min(deadline, here().now() + progress_period);
  }
  if (deadline != wait_state::time_point::max())
    here().wheel().arm(*this, deadline);
  else
    net::timing_wheel::disarm(*this);
}

void connection::time_passed() {
  // An overloaded reactor may not have polled the socket. A CONNECT or free
  // room that waits there must not count against the client.
  if (state_.phase() == connection_phase::logging_in && !state_.waits()
      && stream_.unread_bytes() != 0)
    on_ready(EPOLLIN);
  else if (blocked() && here().outboxes().stalled())
    on_ready(EPOLLOUT);
  if (blocked())
    writer_.note_progress(stream_.target(here().numbers(), here().now()));
  if (here().now() >= stream_.user_timeout_renewal())
    stream_.renew_user_timeout(scope_.options(), here().now());
  for (const auto which : wait_state::timers) {
    // The owners of these two deadlines know best what is overdue.
    const bool checks_itself =
      which == connection_timer::access || which == connection_timer::handshake;
    if (state_.runs(which)
        && (checks_itself || here().now() >= deadline_of(which)))
      expire(which);
  }
  if (session_ != nullptr)
    session_->shrink();
  arm_timer();
}

void connection::expire(connection_timer which) {
  switch (which) {
  case connection_timer::send:
    count(here().numbers().close_send_timeout);
    return end(
      false, false,
      {after_time("the client does not read", scope_.options().send_timeout,
                  setting_of(scope_, "tcp_options.send_timeout")),
       "send_timeout"});
  case connection_timer::routes:
    return release_connack();
  case connection_timer::takeover: {
    auto overdue = state_.limited_waits(may_hold_long(here(), access_, state_));
    if (overdue.intersects(access_waits)) {
      // This ends the hold, so the late answer finds no packet.
      access_.begin_packet();
      access_.end_packet();
      overdue = overdue | access_waits;
      state_.skip_publishes();
    } else if (session_->awaits_shards(protocol::packet_type::publish)) {
      state_.skip_publishes();
    }
    return resume_input(overdue);
  }
  case connection_timer::pace:
    if (throttle_.end_pace(here(), session_ != nullptr ? &session_->publisher()
                                                       : nullptr))
      resume_input({wait_reason::pace});
    return;
  case connection_timer::access:
    return check_access_deadlines();
  case connection_timer::handshake:
    if (const auto overdue = stream_.check_handshake_deadline(here()))
      stream_failed(*overdue);
    return;
  case connection_timer::login:
    return follow(login_->overdue());
  case connection_timer::ping:
    access_.note_blind_ping(here().now());
    return send_pingresp();
  case connection_timer::keep_alive:
    break;
  }
  if (stream_.is_paused() || state_.waits() || here().outboxes().stalled()) {
    last_heard_ = here().now(); // not read by our own choice
    return;
  }
  count(here().numbers().close_keepalive);
  close(reason_code::keep_alive_timeout,
        keep_alive_ == 0
          ? after_time("the client sends nothing",
                       scope_.options().websocket_idle_timeout,
                       setting_of(scope_, "websocket.idle_timeout"))
          : silent_client(keep_alive_, scope_));
}

} // namespace troupe::actors
