// The messages below `$aws/things/` on their way to the client.

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/session/session.hpp"
#include "devices/changes.hpp"
#include "devices/topics.hpp"

#include <utility>

namespace troupe::actors {

void session::handle(const device_reply_ptr& reply) {
  // A subscription gets the answer that the shard publishes. That to a
  // signing request is not published.
  if (reply->topic.empty()
      || (reply->topic.starts_with(devices::things_prefix)
          && subscriptions_.matches(reply->topic)))
    return;
  // The shard has found that the client is the device or its gateway.
  protocol::origin from;
  from.client_id = devices::parse_topic(reply->topic).device;
  from.device_tenant = connection_->tenant_name();
  from.device_gateway = client_id_;
  const auto origin = protocol::encode_origin(from);
  protocol::outbound answer; // No subscription has granted more than QoS 0.
  answer.message = protocol::message::make(
    {.topic = reply->topic,
     .payload = {reinterpret_cast<const std::uint8_t*>(reply->document.data()),
                 reply->document.size()},
     .received_at = here().received_now().at,
     .origin = origin});
  count(here().numbers().routed);
  send_or_queue(std::move(answer), arrival::direct);
}

} // namespace troupe::actors
