#include "actors/options/listener_options.hpp"

#include "net/tcp.hpp"

namespace troupe::actors {

std::string listener_options::id() const {
  return std::string{kind_name()} + ':' + name;
}

mqtt_options with_limits(mqtt_options mqtt, const listener_limits& limits) {
  const auto take = [](auto& to, const auto& from) {
    if (from)
      to = *from;
  };
  take(mqtt.max_packet_size, limits.max_packet_size);
  take(mqtt.max_inflight, limits.max_inflight);
  take(mqtt.receive_maximum, limits.receive_maximum);
  take(mqtt.max_qos_allowed, limits.max_qos_allowed);
  take(mqtt.retain_available, limits.retain_available);
  take(mqtt.wildcard_subscription, limits.wildcard_subscription);
  take(mqtt.shared_subscription, limits.shared_subscription);
  take(mqtt.max_subscriptions, limits.max_subscriptions);
  take(mqtt.server_keepalive, limits.server_keepalive);
  take(mqtt.session_expiry_interval, limits.session_expiry_interval);
  take(mqtt.message_expiry_interval, limits.message_expiry_interval);
  return mqtt;
}

listener_state::listener_state(const listener_options& options,
                               const mqtt_options& node)
  : id_(options.id()),
    intake_(std::make_shared<listener_intake>()) {
  change(options, node);
}

void listener_state::change(const listener_options& options,
                            const mqtt_options& node) {
  options_ = options;
  mqtt_ = with_limits(node, options.limits);
  const auto address = net::endpoint::parse(options.bind);
  port_ = address ? address->port() : std::uint16_t{0};
  // What comes of a balancer comes of elsewhere.
  local_ = !options.proxy_protocol && options.trusted_proxies.empty()
           && (options.kind == listener_kind::local
               || (address && address->is_loopback()));
}

} // namespace troupe::actors
