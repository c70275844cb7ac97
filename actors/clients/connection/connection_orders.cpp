// Subscribes and unsubscribes for a client, as if it had sent the packet.

#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/clients/session/subscription_order.hpp"
#include "actors/tenants/group_names.hpp"
#include "devices/topics.hpp"
#include "protocol/topic.hpp"

namespace troupe::actors {

namespace {

/// @param as_sent  a filter as the client sends it, without its mountpoint.
bool has_subscription(const client_link& client, session& its,
                      std::string_view as_sent) {
  const auto parsed = protocol::parse_subscription_filter(as_sent);
  if (!parsed)
    return false;
  auto what = parsed.value();
  const auto share_name =
    tenant_group_prefix(client.tenant_name()).append(what.share_name);
  if (what.what == protocol::subscription_filter::kind::shared)
    what.share_name = share_name;
  if (client.mount().may_omit(what.filter)
      && its.ask(&subscription_handler::has_subscription, what))
    return true;
  std::string room;
  what.filter = client.mount().add(what.filter, room);
  return its.ask(&subscription_handler::has_subscription, what);
}

/// Returns the payload of the SUBSCRIBE or UNSUBSCRIBE packet.
protocol::byte_buffer encode_order(const subscription_order& order,
                                   std::string_view filter) {
  protocol::byte_buffer bytes;
  bytes.append_u16(static_cast<std::uint16_t>(filter.size()));
  bytes.append(filter);
  if (const auto& how = order.options)
    bytes.append_u8(static_cast<std::uint8_t>(
      static_cast<unsigned>(how->maximum_qos) | (how->no_local ? 4U : 0U)
      | (how->retain_as_published ? 8U : 0U)
      | static_cast<unsigned>(how->handling) << 4U));
  return bytes;
}

subscribed end_subscription(const client_link& client, session& its,
                            const subscription_order& order) {
  // An operator may name the filter that is listed, or the one that was sent.
  std::string room;
  std::string_view filter = order.filter;
  if (!has_subscription(client, its, filter))
    filter = rewritten_filter(client, filter, room);
  if (filter.size() > mounted_topic_max
      || !has_subscription(client, its, filter))
    return subscribed::no_subscription;
  const auto bytes = encode_order(order, filter);
  protocol::unsubscribe_packet packet;
  packet.filters = bytes.view();
  packet.filter_count = 1;
  its.ask(&subscription_handler::on_unsubscribe, packet);
  return subscribed::done;
}

} // namespace

void connection::handle(const subscription_order_ptr& order) {
  if (session_ == nullptr
      || (!order->tenant.empty() && tenant_name() != order->tenant))
    return;
  order->outcome = subscribed::busy;
  if (session_->requests().has_open())
    return;
  if (!order->options) {
    order->outcome = end_subscription(*this, *session_, *order);
    return;
  }
  if (order->registration) {
    const auto parsed = protocol::parse_subscription_filter(order->filter);
    access_.remember_device(view(),
                            devices::parse_topic(parsed.value().filter).device,
                            *order->registration);
  }
  const auto allowed = order->is_repeated && access_.holds()
                         ? auth::decision::later
                         : may_subscribe({order->filter, *order->options});
  if (allowed == auth::decision::later)
    order->outcome = subscribed::undecided;
  if (allowed == auth::decision::deny)
    order->outcome = subscribed::refused;
  // No packet ends here, so a late answer would also decide later requests.
  const auto forget_late_answer = [this, &order] {
    if (order->is_repeated)
      access_.end_packet();
  };
  if (allowed != auth::decision::allow)
    return forget_late_answer();
  const auto bytes = encode_order(*order, order->filter);
  protocol::subscribe_packet packet; // It gets no SUBACK.
  packet.filters = bytes.view();
  packet.filter_count = 1;
  const auto failure =
    session_->ask(&subscription_handler::on_subscribe, packet);
  forget_late_answer();
  if (failure == protocol::reason_code::server_unavailable
      || failure == protocol::reason_code::server_busy)
    dismiss(packet_handler::dismissal::acl_failure(
      failure == protocol::reason_code::server_busy));
  else if (std::string room; session_ != nullptr)
    order->outcome =
      has_subscription(*this, *session_,
                       rewritten_filter(*this, order->filter, room))
        ? subscribed::done
        : subscribed::refused;
}

} // namespace troupe::actors
