// When a connection waits, and for how long.

#include "actors/clients/connect_queue.hpp"
#include "actors/clients/connection.hpp"
#include "actors/clients/inside_door.hpp"
#include "actors/clients/publish_gate.hpp"
#include "actors/clients/read_ahead.hpp"
#include "actors/clients/session.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::reason_code;

namespace {
/// How long a publisher is not read before it is looked whether it may be:
/// when commits are late, and when queues are long.
constexpr std::chrono::milliseconds commits_every{100};
constexpr std::chrono::milliseconds queues_every{1'000};
/// While queues are long a client may publish so much in that time.
constexpr std::size_t bytes_meanwhile = 65'536;
/// A silent leader must not keep clients from connecting.
constexpr std::chrono::milliseconds routes_timeout{200};

/// Such a session's CONNACK waits beyond `routes_timeout`, as a SUBACK would.
bool holds_connack(const session* starting) noexcept {
  return starting != nullptr && starting->awaits_auto_subscriptions();
}

/// Whether a hook may keep the first packet for longer than a cluster waits for
/// the owner of a session.
bool holds_hooked_publish(reactor& on, const client_access& access,
                          protocol::bytes_view input) {
  return access.holds() && on.shared().clustered()
         && on.access().hooks != nullptr && !input.empty()
         && protocol::frame{input[0]}.type() == protocol::packet_type::publish;
}

bool commits_late(const reactor& on, const session* publisher) noexcept {
  return publisher != nullptr
         && commit_bound::exceeded(publisher->uncommitted_bytes(),
                                   on.overload_limits(), true);
}

std::chrono::milliseconds silence_max(std::uint16_t keep_alive,
                                      const mqtt_options& limits) noexcept {
  return std::chrono::milliseconds(static_cast<std::int64_t>(
    1000.0 * keep_alive * limits.keepalive_multiplier));
}

} // namespace

// ---- waiting ---------------------------------------------------------------

void connection::take_what_waited() {
  last_heard_ = here().now(); // it was our own choice not to listen
  if (!blocked() || writable() || is_inside(scope_)) {
    if (std::exchange(left_unread_, false) && !stream_.is_paused())
      watch_again();
    pause_reading(false);
  }
  if (!input_.empty())
    take({});
  if (!ahead_)
    return;
  const auto uncharged = ahead_->take_uncharged();
  if (!waits()) {
    const auto over = std::exchange(ahead_, nullptr);
    over->release();
    if (const auto result = over->stream_end())
      return stream_failed(stream_.read_failure(*result, here().numbers()));
  }
  if (uncharged != 0 && scope_.options().bytes_rate.count != 0)
    charge(0, uncharged);
}

std::optional<std::uint64_t> connection::awaited_answer() const {
  if (!stream_.is_open())
    return std::nullopt;
  // CONNECT is consumed before it waits, so its position in the input would be
  // that of the next packet.
  if (login_ && login_->claims()) {
    const auto progress = here().connects().progress_before(self_);
    return progress ? std::uint64_t{1} << 60 | *progress
                    : std::uint64_t{1} << 63;
  }
  if (login_ && login_->awaits_registry())
    return std::uint64_t{1} << 59;
  if (behind_shards_ || claim_ == claim_state::awaited
      || (catch_up_ && catch_up_->pending != 0))
    return std::uint64_t{1} << 63
           | (bytes_received_ - input_.size()
              - (ahead_ ? ahead_->passed_bytes() : 0));
  const auto awaited =
    session_ != nullptr ? session_->awaited_answer() : std::nullopt;
  if (!awaited && is_at_gate_) // its turn comes as long as others get theirs
    return std::uint64_t{1} << 61 | here().gate().turns();
  return awaited;
}

pace& connection::its_pace() {
  if (!pace_)
    pace_ = std::make_unique<pace>(here().now());
  return *pace_;
}

void connection::charge(std::uint64_t messages, std::uint64_t bytes) {
  if (giving_way_) // what is here is read, and nothing after it
    return;
  auto& its = its_pace();
  if (its.charge(scope_.options(), messages, bytes, here().now()))
    count(here().numbers().paced);
  if (its.waits())
    arm_timer();
}

void connection::publications_committed() {
  // Its shard is in the middle of something.
  // The packet counts as waiting until then, so a failed write does not end
  // the connection before its input is consumed.
  if (behind_shards_ || giving_way_)
    here().post([on = &here(), self = self_] {
      if (auto* x = on->clients().connection_of(self))
        x->guarded([x] {
          x->behind_shards_ = false;
          if (x->giving_way_)
            x->give_way();
          else if (!x->waits())
            x->take_what_waited();
        });
    });
}

bool connection::waits_for_feeds(const protocol::frame& in) {
  if (!here().shared().clustered() || session_ == nullptr || giving_way_
      || looks_again())
    return false;
  if (catch_up_ && std::exchange(catch_up_->has_waited, false))
    return false;
  const auto packet = protocol::decode_subscribe(in, version_);
  if (!packet)
    return false;
  if (!catch_up_) {
    catch_up_ = std::make_unique<catch_up>();
    catch_up_->asked.resize(here().dials().shards);
  }
  // A packet that has waited comes here again, and has its routes then.
  const bool adds_routes = !session_->has_prepared_routes();
  std::vector<bool> needed(here().dials().shards);
  std::string room;
  protocol::for_each_subscription(
    packet.value(), [&](const protocol::subscription_request& x) {
      const auto parsed = protocol::parse_subscription_filter(x.filter);
      if (!parsed)
        return;
      const auto filter = mount().add(parsed.value().filter, room);
      if (filter.size() > mounted_topic_max) // The session refuses it.
        return;
      const bool adds =
        adds_routes
        && parsed.value().what != protocol::subscription_filter::kind::shared;
      const auto prepare = [&](std::string_view text) {
        if (adds)
          session_->ask(&subscription_handler::prepare_route, text);
        here().for_each_feed_of(text, [&](std::uint16_t shard) {
          if (adds || !catch_up_->asked[shard])
            needed[shard] = true;
        });
      };
      prepare(filter);
      // Which of the two forms it gets is known only after a lookup.
      if (const auto as_sent = parsed.value().filter;
          client_access::concerns_devices(view(), as_sent)
          && mount().may_omit(as_sent))
        prepare(as_sent);
    });
  const auto go_on = [on = &here(), self = self_] {
    if (auto* x = on->clients().connection_of(self))
      x->guarded([x] {
        if (!x->catch_up_) // `give_way` did not wait for it
          return;
        --x->catch_up_->pending;
        if (x->waits())
          return;
        x->take_what_waited();
        if (x->input_.empty())
          x->catch_up_.reset();
      });
  };
  for (std::size_t shard = 0; shard < needed.size(); ++shard)
    if (needed[shard]) {
      const bool is_current = catch_up_->asked[shard];
      catch_up_->asked[shard] = true;
      ++catch_up_->pending;
      here().after_catch_up(static_cast<std::uint16_t>(shard), go_on,
                            is_current);
    }
  catch_up_->has_waited = catch_up_->pending != 0;
  return catch_up_->has_waited;
}

void connection::await_routes(const shard::session_record& resumed) {
  std::vector<bool> needed(here().dials().shards);
  for (const auto& x : resumed.subscriptions)
    if (x.share_name.empty())
      here().for_each_feed_of(
        x.filter, [&](std::uint16_t shard) { needed[shard] = true; });
  const auto left = std::make_shared<std::size_t>(0);
  for (std::size_t i = 0; i < needed.size(); ++i) {
    if (!needed[i])
      continue;
    const auto shard = static_cast<std::uint16_t>(i);
    ++*left;
    session_->resumption().await(shard, here().message_now());
    here().after_catch_up(shard, [on = &here(), self = self_, left, shard] {
      if (auto* its = on->clients().session_of(self))
        its->resumption().caught_up(shard);
      if (auto* x = on->clients().connection_of(self);
          --*left == 0 && x != nullptr)
        x->guarded([x] { x->stop_awaiting_routes(); });
    });
  }
  writer_.hold(*left != 0);
}

void connection::stop_awaiting_routes() {
  if (!writer_.is_held() || holds_connack(session_))
    return;
  writer_.hold(false);
  if (stream_.is_open())
    wants_flush();
}

void connection::slow_down(std::size_t bytes) {
  if (giving_way_)
    return;
  // Only what is committed gets less by itself. What is queued may wait for
  // acknowledgements behind what this client publishes: it is read a little.
  const auto part = std::chrono::duration_cast<std::chrono::milliseconds>(
    queues_every * std::min(bytes, bytes_meanwhile) / bytes_meanwhile);
  const auto time = commits_late(here(), session_) ? commits_every : part;
  if (its_pace().slow_down(here().now() + time))
    count(here().numbers().overload_slowed);
  arm_timer();
}

// ---- time ------------------------------------------------------------------

void connection::arm_timer() {
  if (!stream_.is_open())
    return;
  auto deadline = std::chrono::steady_clock::time_point::max();
  if (stream_.is_opening()) {
    deadline = stream_.handshake_deadline().value_or(deadline);
  } else if (login_) {
    deadline =
      login_->deadline(connected_at_, surroundings()).value_or(deadline);
  } else if (keep_alive_ != 0) {
    deadline = last_heard_ + silence_max(keep_alive_, limits());
  }
  if (session_ != nullptr)
    deadline = std::min(deadline, access_.deadline(here(), account()));
  if (paced())
    deadline = std::min(deadline, pace_->go_on_at());
  if (giving_way_ && !redirecting_
      && (behind_shards_
          || holds_hooked_publish(here(), access_, input_.view())))
    deadline = std::min(deadline, subscriptions_due_);
  if (writer_.is_held() && !holds_connack(session_))
    deadline = std::min(deadline, connected_at_ + routes_timeout);
  if (blocked())
    deadline = std::min(deadline, writer_.blocked_since()
                                    + scope_.options().send_timeout);
  if (deadline != std::chrono::steady_clock::time_point::max())
    here().wheel().arm(*this, deadline);
  else
    net::timing_wheel::disarm(*this);
}

void connection::time_passed() {
  const auto now = here().now();
  auto& numbers = here().numbers();
  // An overloaded reactor may not have polled the socket. A CONNECT or free
  // room that waits there must not count against the client.
  if (login_ && !stream_.is_opening() && !waits()
      && stream_.unread_bytes() != 0)
    on_ready(EPOLLIN);
  else if (blocked() && here().outboxes().stalled())
    on_ready(EPOLLOUT);
  if (!stream_.is_open())
    return;
  if (blocked()
      && now >= writer_.blocked_since() + scope_.options().send_timeout) {
    count(numbers.close_send_timeout);
    end(false, false,
        {after_time("the client does not read", scope_.options().send_timeout,
                    setting_of(scope_, "tcp_options.send_timeout")),
         "send_timeout"});
    return;
  }
  if (writer_.is_held() && now >= connected_at_ + routes_timeout)
    stop_awaiting_routes();
  if (giving_way_ && !redirecting_ && now >= subscriptions_due_) {
    if (holds_hooked_publish(here(), access_, input_.view())) {
      // This ends the hold, so the late answer finds no packet.
      access_.begin_packet();
      access_.end_packet();
      skips_publishes_ = true;
      give_way();
    } else if (behind_shards_) {
      skips_publishes_ =
        session_->awaits_shards(protocol::packet_type::publish);
      give_way();
    }
    if (!stream_.is_open())
      return;
  }
  if (paced() && now >= pace_->go_on_at()) {
    if (pace_->waits_for_load() && commits_late(here(), session_)) {
      pace_->put_off(now + commits_every);
    } else {
      pace_->go_on();
      if (!waits())
        take_what_waited();
      if (!stream_.is_open())
        return;
    }
  }
  if (session_ != nullptr) {
    check_access_deadlines();
    if (!stream_.is_open())
      return;
  }
  if (stream_.is_opening()) {
    if (const auto overdue = stream_.check_handshake_deadline(here())) {
      stream_failed(*overdue);
      return;
    }
  } else if (login_) {
    const auto at = surroundings();
    if (const auto until = login_->deadline(connected_at_, at);
        until && now >= *until) {
      carry_out(login_->overdue(at));
      return;
    }
  } else if (keep_alive_ != 0
             && now >= last_heard_ + silence_max(keep_alive_, limits())) {
    if (!stream_.is_paused() && !waits() && !here().outboxes().stalled()) {
      count(numbers.close_keepalive);
      close(reason_code::keep_alive_timeout,
            silent_client(keep_alive_, scope_));
      return;
    }
    last_heard_ = now; // not read by our own choice
  }
  if (session_ != nullptr)
    session_->shrink();
  arm_timer();
}

} // namespace troupe::actors
