#include "actors/clients/connection/subscribe_barrier.hpp"

#include "actors/clients/access/client_access.hpp"
#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/session/session.hpp"
#include "protocol/topic.hpp"

#include <utility>

namespace troupe::actors {

bool subscribe_barrier::holds(const client_view& client, session& subscriber,
                              const protocol::frame& in,
                              protocol::protocol_version version,
                              const std::function<void()>& answered) {
  auto& on = client.on;
  if (round_ && std::exchange(round_->has_waited, false))
    return false;
  if (!on.shared().clustered()) {
    if ((round_ && round_->asked.front()) || !on.router().after_inbox(answered))
      return false;
    round_ = std::make_unique<round>(round{{true}, 1, true});
    return true;
  }
  const auto packet = protocol::decode_subscribe(in, version);
  if (!packet)
    return false;
  if (!round_)
    round_ = std::make_unique<round>();
  round_->asked.resize(on.dials().shards);
  // A packet that has waited comes here again, and has its routes then.
  const bool adds_routes = !subscriber.has_prepared_routes();
  std::vector<bool> needed(on.dials().shards);
  std::string room;
  protocol::for_each_subscription(
    packet.value(), [&](const protocol::subscription_request& x) {
      std::string rewritten;
      const auto parsed = protocol::parse_subscription_filter(
        rewritten_filter(subscriber.link(), x.filter, rewritten));
      if (!parsed)
        return;
      const auto filter = client.account.mount.add(parsed.value().filter, room);
      if (filter.size() > mounted_topic_max) // The session refuses it.
        return;
      const bool adds =
        adds_routes
        && parsed.value().what != protocol::subscription_filter::kind::shared;
      const auto prepare = [&](std::string_view text) {
        if (adds)
          subscriber.ask(&subscription_handler::prepare_route, text);
        on.for_each_feed_of(text, [&](std::uint16_t shard) {
          if (adds || !round_->asked[shard])
            needed[shard] = true;
        });
      };
      prepare(filter);
      // Which of the two forms it gets is known only after a lookup.
      if (const auto as_sent = parsed.value().filter;
          client_access::concerns_devices(client, as_sent)
          && client.account.mount.may_omit(as_sent))
        prepare(as_sent);
    });
  for (std::size_t shard = 0; shard < needed.size(); ++shard)
    if (needed[shard]) {
      const bool is_current = round_->asked[shard];
      round_->asked[shard] = true;
      ++round_->pending;
      on.after_catch_up(static_cast<std::uint16_t>(shard), answered,
                        is_current);
    }
  round_->has_waited = round_->pending != 0;
  return round_->has_waited;
}

bool await_routes(session& subscriber, const shard::session_record& resumed,
                  const std::function<void()>& done) {
  auto& on = subscriber.here();
  std::vector<bool> needed(on.dials().shards);
  for (const auto& x : resumed.subscriptions)
    if (x.share_name.empty())
      on.for_each_feed_of(x.filter,
                          [&](std::uint16_t shard) { needed[shard] = true; });
  struct countdown {
    std::function<void()> done;
    std::size_t left = 0;
  };
  const auto feeds = std::make_shared<countdown>(countdown{done});
  for (std::size_t i = 0; i < needed.size(); ++i) {
    if (!needed[i])
      continue;
    const auto shard = static_cast<std::uint16_t>(i);
    ++feeds->left;
    subscriber.resumption().await(shard, on.message_now());
    on.after_catch_up(shard, [&on, self = subscriber.self(), feeds, shard] {
      if (auto* its = on.clients().session_of(self))
        its->resumption().caught_up(shard);
      if (--feeds->left == 0)
        feeds->done();
    });
  }
  return feeds->left != 0;
}

void subscribe_automatically(session& subscriber,
                             std::vector<protocol::auto_subscription>&& wanted,
                             std::function<void()> done) {
  const auto feeds = subscriber.ask(&subscription_handler::begin_automatic,
                                    wanted, std::move(done));
  if (feeds.empty())
    return subscriber.ask(&subscription_handler::apply_automatic, wanted);
  struct waiting_filters {
    std::vector<protocol::auto_subscription> filters;
    std::size_t feeds_left;
  };
  const auto waiting = std::make_shared<waiting_filters>(
    waiting_filters{std::move(wanted), feeds.size()});
  for (const auto shard : feeds)
    subscriber.here().after_catch_up(
      shard, [on = &subscriber.here(), self = subscriber.self(), waiting] {
        auto* const its = on->clients().session_of(self);
        if (--waiting->feeds_left == 0 && its != nullptr)
          on->clients().guarded(self, [&] {
            its->ask(&subscription_handler::apply_automatic, waiting->filters);
          });
      });
}

} // namespace troupe::actors
