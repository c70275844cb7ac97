#include "actors/operations/client_subscriptions.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "actors/operations/one_client.hpp"
#include "actors/routing/answer_box.hpp"
#include "protocol/topic.hpp"

#include <chrono>
#include <memory>
#include <thread>

namespace troupe::actors {

namespace {

/// Sends the order to the client's connection, and waits for its answer.
subscribed send_order(node& of, const std::string& client_id,
                      subscription_order_ptr order) {
  const auto who = find_client(of.shared(), client_id);
  if (!who)
    return subscribed::no_client;
  const answer_box<subscribed> answer;
  order->answer = [answer](subscribed outcome) { answer.fill(0, outcome); };
  auto& on = *of.shared().reactors[who.reactor];
  // The answer comes when the last owner has dropped the order.
  on.post([&on, who, owned = std::move(order)]() mutable {
    on.clients().send(who, std::move(owned));
  });
  return answer.wait_one(of.shared());
}

/// In a cluster, has the shards' leaders send a filter's messages to this node
/// for as long as it lives, as a connection does before a SUBSCRIBE.
class prepared_route {
public:
  prepared_route() = default;
  prepared_route(const prepared_route&) = delete;
  prepared_route& operator=(const prepared_route&) = delete;
  ~prepared_route() {
    if (on_ != nullptr)
      on_->post([on = on_, filter = filter_, shards = shards_] {
        if (shards == on->dials().shards) // Else it stays in shard 0.
          on->remove_route(filter);
      });
  }

  /// On the session's reactor.
  void add(const connection& client, std::string_view filter) {
    std::string room;
    filter_ = client.mount().add(filter, room);
    if (filter_.size() > mounted_topic_max) // The session refuses it.
      return;
    on_ = &client.here();
    shards_ = on_->dials().shards;
    on_->add_route(filter_);
    const auto left = std::make_shared<std::size_t>(0);
    on_->for_each_feed_of(filter_, [&](std::uint16_t shard) {
      ++*left;
      on_->after_catch_up(shard, [arrived = arrived_, left] {
        if (--*left == 0)
          arrived.fill(0, true);
      });
    });
  }
  /// @returns false if a leader has not confirmed the route in time.
  bool wait() const {
    return on_ == nullptr
           || arrived_.wait_one(on_->shared(), {std::chrono::seconds{5}});
  }

private:
  client_reactor* on_ = nullptr;
  std::size_t shards_ = 0; ///< when it was added
  std::string filter_;
  answer_box<bool> arrived_;
};

} // namespace

subscribed subscribe_for(node& of, const std::string& client_id,
                         const std::string& filter,
                         const protocol::subscription_options& how,
                         const std::string& tenant) {
  const auto parsed = protocol::parse_subscription_filter(filter);
  if (!parsed)
    return subscribed::refused;
  prepared_route route;
  if (of.shared().clustered()
      && !with_client(of, client_id, tenant, [&](connection& client, session&) {
           route.add(client, parsed.value().filter);
         }))
    return subscribed::no_client;
  if (!route.wait())
    return subscribed::busy;
  const auto device = devices::parse_topic(parsed.value().filter).device;
  std::optional<device_registration> registration;
  if (!device.empty() && of.shared().has_devices.load()) {
    const auto found = device_store(of.shared()).find(device);
    if (!found)
      return subscribed::busy;
    registration = registration_of(*found);
  }
  // The connection keeps a late answer of its ACL source for the next order.
  const auto deadline =
    std::chrono::steady_clock::now() + std::chrono::seconds{5};
  for (bool is_repeated = false;; is_repeated = true) {
    auto order = std::make_shared<subscription_order>();
    order->filter = filter;
    order->options = how;
    order->tenant = tenant;
    order->registration = registration;
    order->is_repeated = is_repeated;
    const auto ending = send_order(of, client_id, std::move(order));
    if (ending != subscribed::undecided
        || std::chrono::steady_clock::now() >= deadline)
      return ending;
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
}

subscribed unsubscribe_for(node& of, const std::string& client_id,
                           const std::string& filter,
                           const std::string& tenant) {
  auto order = std::make_shared<subscription_order>();
  order->filter = filter;
  order->tenant = tenant;
  return send_order(of, client_id, std::move(order));
}

} // namespace troupe::actors
