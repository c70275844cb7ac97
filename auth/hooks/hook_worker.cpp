#include "auth/hooks/hook_worker.hpp"

#include "base/gathered_wake_ups.hpp"

#include <algorithm>
#include <cassert>
#include <pthread.h>
#include <thread>

namespace troupe::auth::hooks {

namespace drivers = net::drivers;
using namespace std::chrono_literals;

namespace {

/// The calls of a fleet are sent and answered in rounds of this length, because
/// waking threads costs more than the calls do (ADR 57).
constexpr auto round_length = 1ms;
constexpr auto reconnect_interval = 500ms;
/// At a shutdown, the last notifications and OnProviderUnloaded each get this.
constexpr auto farewell_timeout = 1s;
/// An answer may repeat the request, with another payload and this much more.
constexpr std::size_t answer_extra_bytes = 128U << 10U;

} // namespace

hook_worker::hook_worker(hook_mailbox& mailbox, options chosen,
                         std::stop_token stop)
  : mailbox_{mailbox},
    settings_{mailbox.settings()},
    options_{std::move(chosen)},
    stop_{std::move(stop)} {}

bool hook_worker::is_ending() const {
  return stop_.stop_requested() || mailbox_.is_retired.load();
}

void hook_worker::run() {
  ::pthread_setname_np(::pthread_self(), "exhook");
  const std::stop_callback wake{stop_, [this] { mailbox_.bell().ring(); }};
  do {
    const auto began = clock::now();
    if (connect())
      close(drivers::attempt([this] { serve(); }));
    // A server that closes each connection at once must not cause a busy loop.
    while (answered_at_ < began && clock::now() < began + reconnect_interval
           && !is_ending())
      std::this_thread::sleep_for(50ms);
  } while (!is_ending());
  give_up("it was removed, or the broker is stopping");
}

bool hook_worker::connect() {
  const auto tried = drivers::attempt([this] {
    connection_.emplace(address_of(settings_.definition), options_.broker,
                        drivers::patience{settings_.request_timeout, stop_},
                        mailbox_.bell().descriptor());
  });
  if (!connection_) {
    give_up(tried.reason);
    return false;
  }
  hooks_ = decode_registration(connection_->loaded());
  mailbox_.connected(connection_->encoder().version(), connection_->loaded());
  options_.on_loaded();
  return true;
}

void hook_worker::serve() {
  auto& channel = connection_->channel();
  for (std::size_t answered = 0;;) {
    const bool ends = is_ending();
    mailbox_.move_calls_to(queue_);
    check_deadlines();
    const auto open_before = open_.size();
    send_calls();
    channel.flush({settings_.request_timeout, stop_});
    if (open_.empty() && channel.capacity() == 0)
      return;
    if (open_.empty() && ends) {
      if (!mailbox_.has_successor.load())
        connection_->unload({farewell_timeout, {}});
      return;
    }
    const bool is_fleet =
      answered > 1 || (open_.size() > 1 && open_.size() > open_before);
    await_input(is_fleet && !queue_.has_ready()
                && clock::now() > hurried_at_ + 2 * round_length);
    answered = take_answers();
  }
}

void hook_worker::close(const drivers::outcome& why) {
  take_answers();
  while (!open_.empty())
    fail_oldest(why);
  connection_.reset();
}

void hook_worker::send_calls() {
  auto& channel = connection_->channel();
  const auto& encoder = connection_->encoder();
  const auto now = clock::now();
  for (;;) {
    const auto room = std::min(settings_.inflight_max, channel.capacity());
    if (open_.size() >= room)
      return;
    auto next = queue_.pop(2 * open_.size() < room);
    if (!next)
      return;
    const auto& request = next->call->request;
    if (!hooks_.wants(request)) { // The caller could not know that yet.
      queue_.finish(*next);
      mailbox_.abandon(*next, {});
      continue;
    }
    if (request.has_followers)
      hurried_at_ = now;
    next->sent_at = now;
    try {
      const auto bytes = encoder.encode(request);
      const auto id = channel.start(encoder.path_of(request.point), bytes,
                                    bytes.size() + request.payload_bytes_max
                                      + answer_extra_bytes);
      open_.emplace(id, *next);
    } catch (const std::exception& failed) {
      queue_.finish(*next);
      mailbox_.abandon(*next, {hook_reply::kind::failed, failed.what()});
      throw;
    }
  }
}

void hook_worker::await_input(bool gathers) {
  auto& channel = connection_->channel();
  if (gathers)
    std::this_thread::sleep_for(round_length);
  else if (mailbox_.may_sleep()
           && !channel.wait(open_.empty() ? 1'000ms : 50ms))
    return;
  channel.receive();
}

std::size_t hook_worker::take_answers() {
  const base::gathered_wake_ups wake_each_reactor_once;
  const auto answers = connection_->channel().take_answers();
  const auto now = clock::now();
  for (const auto& answer : answers) {
    auto entry = open_.extract(answer.call);
    if (entry.empty())
      continue;
    auto& call = entry.mapped();
    if (answer.what == drivers::grpc_answer::kind::unprocessed
        && !call.is_repeated) {
      queue_.repeat(std::move(call));
      continue;
    }
    answered_at_ = now;
    if (call.call->request.has_followers)
      hurried_at_ = now;
    queue_.finish(call);
    settle(call, answer);
  }
  return answers.size();
}

void hook_worker::settle(const queued_call& call,
                         const drivers::grpc_answer& answer) {
  hook_reply reply;
  auto tried = drivers::attempt([&] {
    // The server's words about a login may quote the password.
    if (answer.what != drivers::grpc_answer::kind::message)
      throw drivers::rejected(call.point == hook_point::client_authenticate
                                ? answer.text
                                : answer.text + ": " + answer.detail);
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
  mailbox_.answered(call, reply, tried);
}

void hook_worker::check_deadlines() {
  const auto now = clock::now();
  if (stop_.stop_requested())
    stop_deadline_ =
      std::min<clock::time_point>(stop_deadline_, now + farewell_timeout);
  if (now >= stop_deadline_)
    throw drivers::unavailable("the broker is stopping");
  if (now >= next_sweep_) {
    next_sweep_ = now + 500ms;
    mailbox_.still_connected();
    const auto is_overdue = [&](const queued_call& waiting) {
      return is_decision(waiting.point)
             && now >= waiting.queued_at + options_.queue_timeout;
    };
    for (const auto& call : queue_.take_if(is_overdue))
      mailbox_.abandon(call,
                       {hook_reply::kind::busy, "too many calls are waiting"});
  }
  while (!open_.empty()) {
    const auto& oldest = open_.begin()->second;
    if (now < oldest.sent_at + settings_.request_timeout)
      return;
    const auto reason = std::string{point_name(oldest.point)}
                        + ": there is no answer within request_timeout";
    if (answered_at_ <= oldest.sent_at) // The connection may be dead.
      throw drivers::unavailable(reason);
    connection_->channel().cancel(open_.begin()->first);
    fail_oldest({drivers::outcome::kind::rejected, reason});
  }
}

void hook_worker::fail_oldest(const drivers::outcome& why) {
  assert(why.what != drivers::outcome::kind::done);
  const auto entry = open_.extract(open_.begin());
  queue_.finish(entry.mapped());
  mailbox_.answered(entry.mapped(), {hook_reply::kind::failed, why.reason},
                    why);
}

void hook_worker::give_up(const std::string& reason) {
  assert(open_.empty());
  mailbox_.disconnected(reason);
  mailbox_.move_calls_to(queue_);
  for (const auto& call : queue_.take_if([](const auto&) { return true; }))
    mailbox_.abandon(call, {hook_reply::kind::failed, reason});
}

} // namespace troupe::auth::hooks
