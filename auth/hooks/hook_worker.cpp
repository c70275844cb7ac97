#include "auth/hooks/hook_worker.hpp"

#include "base/gathered_wake_ups.hpp"
#include "net/drivers/server_error.hpp"

#include <algorithm>
#include <pthread.h>
#include <thread>

namespace troupe::auth::hooks {

namespace drivers = net::drivers;
using namespace std::chrono_literals;

namespace {

using answer_kind = drivers::grpc_answer::kind;

/// The calls of a fleet are sent and answered in rounds of this length, because
/// waking threads costs more than the calls do (ADR 57).
constexpr auto round_length = 1ms;
/// So many calls of a round share a connection, and with it a write and a read.
constexpr std::size_t calls_per_write = 32;
/// At a shutdown, the last notifications and OnProviderUnloaded each get this.
constexpr auto farewell_timeout = 1s;
/// An answer may repeat the request, with another payload and this much more.
constexpr std::size_t answer_extra_bytes = 128U << 10U;

/// The server's words about a login may quote the password.
std::string failure_text(hook_point point, const drivers::grpc_answer& answer) {
  const auto tried = drivers::attempt([&] {
    throw drivers::rejected(
      point == hook_point::client_authenticate || answer.detail.empty()
        ? answer.text
        : answer.text + std::string{drivers::echo_mark} + answer.detail);
  });
  return std::string{point_name(point)} + ": " + tried.reason;
}

} // namespace

hook_worker::hook_worker(hook_mailbox& mailbox, options chosen,
                         std::stop_token stop)
  : mailbox_{mailbox},
    settings_{mailbox.settings()},
    options_{std::move(chosen)},
    stop_{std::move(stop)} {}

void hook_worker::run() {
  ::pthread_setname_np(::pthread_self(), "exhook");
  const std::stop_callback wake{stop_, [this] { mailbox_.bell().ring(); }};
  for (;;) { // Only a lack of memory or of descriptors leads to a second round.
    const auto tried = drivers::attempt([this] {
      pool_.emplace(mailbox_, options_.broker);
      serve();
    });
    if (stop_.stop_requested() || mailbox_.is_retired.load())
      break;
    mailbox_.disconnected(tried.reason);
    give_up(tried.reason);
    std::this_thread::sleep_for(500ms);
  }
  const std::string reason = "it was removed, or the broker is stopping";
  mailbox_.close(reason);
  give_up(reason);
}

void hook_worker::serve() {
  auto stop_deadline = hook_time::max();
  for (std::size_t answered = 0;;) {
    const bool ends = stop_.stop_requested() || mailbox_.is_retired.load();
    const auto now = clock::now();
    if (stop_.stop_requested())
      stop_deadline =
        std::min<hook_time>(stop_deadline, now + farewell_timeout);
    if (now >= stop_deadline)
      return;
    mailbox_.move_calls_to(queue_);
    expire_open_calls(now);
    follow_pool(now);
    expire_waiting_calls(now);
    const auto open_before = pool_->open_calls();
    send_calls(now);
    pool_->flush({settings_.request_timeout, stop_});
    const auto open = pool_->open_calls();
    const bool is_idle = open == 0 && !queue_.has_repetitions();
    if (ends && open == 0
        && (down_since_ || (is_idle && !queue_.has_ready()))) {
      if (!mailbox_.has_successor.load())
        pool_->unload({farewell_timeout, {}});
      return;
    }
    const bool is_fleet = answered > 1 || (open > 1 && open > open_before);
    auto wait_max = is_idle && pool_->capacity() != 0 ? 500ms : 50ms;
    if (is_fleet && !queue_.has_ready()
        && now > hurried_at_ + 2 * round_length) {
      std::this_thread::sleep_for(round_length);
      wait_max = 0ms;
    } else if (!mailbox_.may_sleep()) {
      wait_max = 0ms;
    }
    pool_->receive(wait_max);
    answered = take_answers();
  }
}

void hook_worker::follow_pool(hook_time now) {
  if (const auto* newest = pool_->maintain(now)) {
    hooks_ = decode_registration(newest->loaded());
    down_since_.reset();
    mailbox_.connected(newest->encoder().version(), newest->loaded());
    options_.on_loaded();
  }
  auto outage = pool_->outage();
  if (outage.empty() || (down_since_ && outage == outage_))
    return;
  outage_ = std::move(outage);
  down_since_ = mailbox_.disconnected(outage_);
  next_sweep_ = now;
}

void hook_worker::send_calls(hook_time now) {
  queue_.release_due(now);
  const auto room = std::min(settings_.inflight_max, pool_->capacity());
  pooled_connection* on = nullptr;
  std::size_t left = 0; // for `on`
  for (auto open = pool_->open_calls();
       open < settings_.inflight_max && queue_.has_ready();) {
    if (left == 0) {
      on = pool_->choose();
      if (on == nullptr)
        return;
      left =
        std::min(calls_per_write, on->channel().capacity() - on->open.size());
    }
    auto next = queue_.pop(2 * open < room);
    if (!next)
      return;
    const auto& request = next->call->request;
    if (!hooks_.wants(request)) { // The caller could not know that yet.
      queue_.finish(*next);
      mailbox_.finish(*next, {});
      continue;
    }
    if (request.has_followers)
      hurried_at_ = now;
    next->sent_at = now;
    --left;
    ++open;
    if (pool_->is_choosy(*next)) {
      on = &pool_->choose_for(*next, now);
      left = 0;
    }
    send(std::move(*next), *on);
    if (on->failure)
      return;
  }
}

void hook_worker::send(queued_call&& call, pooled_connection& on) {
  const auto& request = call.call->request;
  const auto& encoder = on.connection->encoder();
  try {
    const auto bytes = encoder.encode(request);
    const auto id = on.channel().start(encoder.path_of(request.point), bytes,
                                       bytes.size() + request.payload_bytes_max
                                         + answer_extra_bytes);
    on.open.emplace(id, call);
  } catch (const std::exception& failed) {
    on.failure = failed.what();
    const auto now = call.sent_at;
    handle_failure(std::move(call), on,
                   {answer_kind::unprocessed, failed.what()}, now);
  }
}

std::size_t hook_worker::take_answers() {
  const base::gathered_wake_ups wake_each_reactor_once;
  const auto now = clock::now();
  std::size_t count = 0;
  for (auto& member : pool_->members()) {
    for (const auto& answer : member.channel().take_answers()) {
      auto entry = member.open.extract(answer.call);
      if (entry.empty())
        continue;
      ++count;
      auto& call = entry.mapped();
      if (answer.what != answer_kind::message) {
        handle_failure(std::move(call), member, answer, now);
        continue;
      }
      member.answered_at = now;
      member.has_served = true;
      largest_answered_bytes_ = std::max(largest_answered_bytes_, call.bytes);
      if (call.call->request.has_followers)
        hurried_at_ = now;
      settle(std::move(call), member, answer, now);
    }
    while (member.failure && !member.open.empty())
      handle_failure(
        std::move(member.open.extract(member.open.begin()).mapped()), member,
        {answer_kind::unavailable, *member.failure}, now);
  }
  return count;
}

void hook_worker::settle(queued_call&& call, pooled_connection& on,
                         const drivers::grpc_answer& answer, hook_time now) {
  hook_reply reply;
  auto tried = drivers::attempt([&] {
    reply = decode_reply(call.point, answer.text);
    if (!reply.has_value())
      return;
    if (const auto objection = call.call->objection(reply); !objection.empty())
      throw drivers::rejected(objection);
  });
  if (tried.what != drivers::outcome::kind::done) {
    tried.reason = std::string{point_name(call.point)} + ": " + tried.reason;
    reply = {hook_reply::kind::failed, tried.reason};
  }
  mailbox_.attempted(call.point, tried);
  if (tried.what == drivers::outcome::kind::done)
    pool_->served(on, call, now);
  else if (const auto step = step_after_failure(call, on, answer_kind::failed,
                                                tried.reason, now);
           step.what == next_step::kind::repeat)
    return queue_.repeat(std::move(call), step.at);
  queue_.finish(call);
  mailbox_.finish(call, reply);
}

next_step hook_worker::step_after_failure(queued_call& call,
                                          const pooled_connection& on,
                                          answer_kind what,
                                          const std::string& reason,
                                          hook_time now) {
  failed_attempt attempt{what, now, on.answered_at,
                         on.channel().capacity() == 0, largest_answered_bytes_};
  // The attempts during an outage must not use up those for a verdict.
  if ((is_verdict(attempt) || call.verdicts != 0)
      && !has_tried(call, on.id, on.address))
    call.failed_on.push_back(
      {on.id, on.address, is_verdict(attempt) ? reason : ""});
  attempt.has_untried = pool_->has_untried(call);
  return step_after(attempt, call, settings_);
}

void hook_worker::handle_failure(queued_call&& call, pooled_connection& on,
                                 const drivers::grpc_answer& answer,
                                 hook_time now) {
  auto reason = failure_text(call.point, answer);
  const auto step = step_after_failure(call, on, answer.what, reason, now);
  // A connection that breaks or closes is part of an ordinary restart.
  if (answer.what == answer_kind::unavailable && !on.failure
      && on.channel().capacity() != 0)
    pool_->missed(on, call, reason, now);
  // A proxy keeps its connections while its server is replaced. New ones find
  // out whether the server is down, and load its successor. One call that
  // always fails must not keep on closing them.
  if (answer.what == answer_kind::canceled)
    on.is_retired = true;
  else if ((answer.what == answer_kind::unavailable
            || answer.what == answer_kind::no_route)
           && call.failures <= 3 && on.answered_at <= call.sent_at)
    pool_->distrust(on.address, call.sent_at);
  const bool is_too_large = step.what == next_step::kind::too_large;
  if (is_too_large)
    reason = "it exceeds the server's size limit: " + reason;
  else if (answer.what != answer_kind::unprocessed || call.failures != 0)
    mailbox_.attempted(call.point, {drivers::outcome::kind::rejected, reason});
  if (step.what == next_step::kind::repeat)
    return queue_.repeat(std::move(call), step.at);
  queue_.finish(call);
  // A failed message is sent again, and would then fail for ever.
  if (is_too_large && call.point == hook_point::message_publish
      && !settings_.ignores_failures)
    mailbox_.finish(call, {hook_reply::kind::stop, reason, false});
  else
    mailbox_.finish(call, {hook_reply::kind::failed, reason});
}

void hook_worker::expire_open_calls(hook_time now) {
  for (auto& member : pool_->members())
    while (!member.open.empty()
           && now >= member.open.begin()->second.sent_at
                       + settings_.request_timeout) {
      auto oldest = member.open.extract(member.open.begin());
      member.channel().cancel(oldest.key());
      if (member.answered_at <= oldest.mapped().sent_at) // It may be dead.
        pool_->distrust(member.address, oldest.mapped().sent_at);
      const drivers::grpc_answer silence{
        answer_kind::unavailable, "there is no answer within request_timeout"};
      // Behind a load balancer, only the success of the next attempt may show
      // that the other instances work.
      if (auto& call = oldest.mapped();
          call.verdicts == 0 && call.failures == 0)
        call.failed_on.push_back(
          {member.id, member.address, failure_text(call.point, silence)});
      handle_failure(std::move(oldest.mapped()), member, silence, now);
    }
}

std::optional<hook_reply> hook_worker::reply_if_overdue(const queued_call& call,
                                                        bool is_replaced,
                                                        hook_time now) const {
  if (call.call->is_withdrawn.load())
    return hook_reply{hook_reply::kind::failed, "its client has gone"};
  if (down_since_ || call.failures != 0) {
    if (call.is_patient && is_replaced)
      return hook_reply{.what = hook_reply::kind::failed, .is_replaced = true};
    if (now < give_up_time(call, settings_, down_since_))
      return std::nullopt;
    return down_since_ ? outage_reply(outage_)
                       : hook_reply{hook_reply::kind::failed,
                                    "it has failed the call repeatedly"};
  }
  const auto wait_max = std::max(
    options_.queue_timeout, call.is_patient ? settings_.outage_timeout : 0ms);
  if (is_decision(call.point) && now >= call.queued_at + wait_max)
    return hook_reply{hook_reply::kind::busy, "too many calls are waiting"};
  return std::nullopt;
}

void hook_worker::expire_waiting_calls(hook_time now) {
  if (now < next_sweep_)
    return;
  next_sweep_ = now + 500ms;
  if (!down_since_ && pool_->capacity() != 0)
    mailbox_.still_connected();
  mailbox_.show_failing_instances(pool_->review_instances(now));
  const bool is_replaced = mailbox_.is_replaced.load();
  const auto is_overdue = [&](const queued_call& waiting) {
    return reply_if_overdue(waiting, is_replaced, now).has_value();
  };
  for (const auto& call : queue_.take_if(is_overdue))
    mailbox_.finish(call, reply_if_overdue(call, is_replaced, now).value());
}

void hook_worker::give_up(const std::string& reason) {
  if (pool_)
    for (auto& member : pool_->members())
      for (auto& entry : member.open)
        queue_.repeat(std::move(entry.second), {});
  pool_.reset();
  mailbox_.move_calls_to(queue_);
  for (const auto& call : queue_.take_if([](const auto&) { return true; }))
    mailbox_.finish(call, outage_reply(reason));
}

} // namespace troupe::auth::hooks
