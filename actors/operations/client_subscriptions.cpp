#include "actors/operations/client_subscriptions.hpp"

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "actors/operations/one_client.hpp"
#include "actors/tenants/group_names.hpp"
#include "protocol/byte_buffer.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <future>
#include <memory>

namespace troupe::actors {

namespace {

/// `f(connection&, session&)` where the client is, if it does nothing of the
/// kind itself.
subscribed if_free(node& of, const std::string& client_id,
                   const std::string& tenant,
                   const std::function<subscribed(connection&, session&)>& f) {
  auto said = subscribed::no_client;
  with_client(of, client_id, tenant, [&](connection& at, session& its) {
    said = its.has_open_request() ? subscribed::busy : f(at, its);
  });
  return said;
}

/// @param as_sent  a filter as the client sends it, without its mountpoint.
bool has(const connection& at, const session& its, const std::string& as_sent) {
  const auto parsed = protocol::parse_subscription_filter(as_sent);
  if (!parsed)
    return false;
  using kind = protocol::subscription_filter::kind;
  const auto& what = parsed.value();
  std::string room;
  const auto filter = at.mount().add(what.filter, room);
  std::string share_name;
  if (what.what == kind::shared)
    share_name = tenant_group_prefix(at.tenant_name()).append(what.share_name);
  else if (what.what == kind::exclusive)
    share_name = "$exclusive";
  const auto all = its.describe_subscriptions();
  return std::any_of(all.begin(), all.end(), [&](const subscription_info& x) {
    return x.share_name == share_name
           && (x.filter == filter
               || (x.filter == what.filter
                   && at.mount().may_omit(what.filter)));
  });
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
      on_->post([on = on_, filter = filter_] { on->remove_route(filter); });
  }

  /// On the session's reactor.
  void add(const connection& client, std::string_view filter) {
    std::string room;
    filter_ = client.mount().add(filter, room);
    if (filter_.size() > mounted_topic_max) // The session refuses it.
      return;
    on_ = &client.here();
    on_->add_route(filter_);
    const auto done = std::make_shared<std::promise<void>>();
    const auto left = std::make_shared<std::size_t>(0);
    arrived_ = done->get_future();
    on_->for_each_feed_of(filter_, [&](std::uint16_t shard) {
      ++*left;
      on_->after_catch_up(shard, [done, left] {
        if (--*left == 0)
          done->set_value();
      });
    });
  }
  /// @returns false if a leader has not confirmed the route in time.
  bool wait() const {
    return on_ == nullptr
           || arrived_.wait_for(std::chrono::seconds{5})
                == std::future_status::ready;
  }

private:
  reactor* on_ = nullptr;
  std::string filter_;
  std::future<void> arrived_;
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
  return if_free(of, client_id, tenant, [&](connection& at, session& its) {
    if (registration)
      at.remember_device(device, *registration);
    const protocol::subscription_request one{filter, how};
    const auto may = at.may_subscribe(one);
    if (may != auth::decision::allow)
      return may == auth::decision::deny ? subscribed::refused
                                         : subscribed::busy;
    protocol::byte_buffer bytes;
    bytes.append_u16(static_cast<std::uint16_t>(filter.size()));
    bytes.append(std::string_view{filter});
    bytes.append_u8(static_cast<std::uint8_t>(
      static_cast<unsigned>(how.maximum_qos) | (how.no_local ? 4U : 0U)
      | (how.retain_as_published ? 8U : 0U)
      | static_cast<unsigned>(how.handling) << 4U));
    protocol::subscribe_packet packet; // without identifier: no SUBACK
    packet.filters = bytes.view();
    packet.filter_count = 1;
    if (const auto failure = its.on_subscribe(packet);
        failure == protocol::reason_code::server_unavailable
        || failure == protocol::reason_code::server_busy) {
      at.close_after_failure(failure == protocol::reason_code::server_busy);
      return subscribed::busy;
    }
    return has(at, its, filter) ? subscribed::done : subscribed::refused;
  });
}

subscribed unsubscribe_for(node& of, const std::string& client_id,
                           const std::string& filter,
                           const std::string& tenant) {
  return if_free(of, client_id, tenant, [&](connection& at, session& its) {
    if (!has(at, its, filter))
      return subscribed::no_subscription;
    protocol::byte_buffer bytes;
    bytes.append_u16(static_cast<std::uint16_t>(filter.size()));
    bytes.append(std::string_view{filter});
    protocol::unsubscribe_packet packet;
    packet.filters = bytes.view();
    packet.filter_count = 1;
    its.on_unsubscribe(packet);
    return subscribed::done;
  });
}

} // namespace troupe::actors
