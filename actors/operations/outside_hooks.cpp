#include "actors/operations/outside_hooks.hpp"

#include "actors/hooks/hooked_message.hpp"
#include "actors/routing/origins.hpp"
#include "actors/shards/reactor.hpp"

namespace troupe::actors {

namespace {

/// An HTTP request has been answered with an error by then.
constexpr std::chrono::seconds hook_line_wait_max{10};
constexpr auto hook_has_failed = protocol::reason_code::server_unavailable;

bool is_for_hooks(const reactor& on, const outside_batch::item& item) {
  return item.is_validated && on.hooks_want(hook_point::message_publish)
         && on.access().hooks->wants(hook_point::message_publish,
                                     item.message->topic());
}

/// A message counts as accepted when its wait is over (ADR 47).
protocol::message_ptr accepted_now(reactor& on,
                                   const protocol::message& message) {
  auto parts = message.parts();
  on.shared().stamp(parts, on.exact_now());
  return protocol::message::make(parts);
}

} // namespace

bool hook_outside(reactor& on, outside_batch::item& item, bool has_followers,
                  std::function<void()> then) {
  if (!is_for_hooks(on, item))
    return false;
  auto message = item.message;
  if (message->origin().empty()) {
    auto from = new_origin(on.shared(), on.now());
    from.client_id = http_publisher_id;
    message = protocol::with_origin(*message, from);
  }
  const auto hooked = std::make_shared<hooked_message>(
    on, std::move(message),
    hooked_message::limits{on.mqtt(), 0,
                           item.is_request || item.tracking != nullptr});
  hooked->request.has_followers = has_followers;
  hooked->start([&on, &item, go_on = std::move(then)](hooked_message& done) {
    if (done.has_failed()) {
      item.reason = hook_has_failed;
    } else if (done.result() == hooked_message::outcome::refused) {
      item.reason = protocol::reason_code::not_authorized;
      item.refusal = "a hook has refused the message";
    } else {
      item.message = accepted_now(on, done.message());
    }
    go_on();
  });
  return true;
}

hook_lines::key hook_lines::key_of(const reactor& on,
                                   const outside_batch::item& item) {
  return {item.origin, on.shard_of_topic(item.message->topic())};
}

bool hook_lines::takes(const reactor& on,
                       const outside_batch::item& item) const {
  return is_for_hooks(on, item)
         || (!lines_.empty() && lines_.contains(key_of(on, item)));
}

void hook_lines::add(reactor& on, outside_batch::item& item,
                     std::function<void()> then) {
  const auto at = key_of(on, item);
  auto waiters = lines_[at].lock();
  if (!waiters)
    lines_[at] = waiters = std::make_shared<line>();
  waiters->push_back({&item, on.now(), std::move(then)});
  if (waiters->size() == 1)
    advance(on, at, waiters, false);
}

void hook_lines::advance(reactor& on, key at,
                         const std::shared_ptr<line>& waiters,
                         bool is_first_done) {
  const auto go_on = [this, &on, at, waiters] {
    advance(on, at, waiters, true);
  };
  // A failed message is sent again, so no hooked one may overtake it.
  bool has_failed = false;
  for (; !waiters->empty(); waiters->pop_front()) {
    const auto& first = waiters->front();
    auto& item = *first.item;
    if (!std::exchange(is_first_done, false)) {
      if ((has_failed || on.now() >= first.since + hook_line_wait_max)
          && is_for_hooks(on, item))
        item.reason = hook_has_failed;
      else if (hook_outside(on, item, waiters->size() > 1, go_on))
        return;
      else
        item.message = accepted_now(on, *item.message);
    }
    has_failed = has_failed || item.reason == hook_has_failed;
    if (waiters->size() == 1)
      lines_.erase(at);
    first.then();
  }
}

} // namespace troupe::actors
