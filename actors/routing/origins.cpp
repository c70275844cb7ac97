#include "actors/routing/origins.hpp"

#include "actors/clients/connection/client_link.hpp"
#include "devices/topics.hpp"
#include "protocol/hash.hpp"
#include "protocol/requested_will.hpp"
#include "protocol/topic.hpp"

#include <cstring>
#include <random>

namespace troupe::actors {

namespace {

/// Valid until the next call on this thread. Messages come in runs of one
/// client, and writing an address takes as long as routing a message.
std::string_view text_of(const net::endpoint& peer) {
  thread_local net::endpoint last;
  thread_local std::string text;
  if (last.size() != peer.size()
      || std::memcmp(last.data(), peer.data(), peer.size()) != 0) {
    text = peer.to_string();
    last = peer;
  }
  return text;
}

/// As `origin::attributes`. Valid until the next call on this thread.
std::string_view text_of(const auth::client_attributes& attributes) {
  thread_local std::string text;
  text.clear();
  for (const auto& entry : attributes.entries())
    text.append(entry.first)
      .append(1, '\0')
      .append(entry.second)
      .append(1, '\0');
  return text;
}

std::uint64_t next_serial() {
  thread_local std::uint64_t last = [] {
    std::random_device from;
    return std::uint64_t{from()} << 32U | from();
  }();
  return ++last;
}

protocol::origin of_client(reactor& on, const client_link& who) {
  const auto known = who.identity();
  auto made = new_origin(on.shared(), on.now());
  made.client_id = known.client_id;
  made.user_name = known.user_name;
  made.peer = text_of(who.remote());
  if (known.attributes != nullptr && !known.attributes->empty())
    made.attributes = text_of(*known.attributes);
  return made;
}

} // namespace

std::string origin_of(reactor& on, const client_link& who, bool dup,
                      std::string_view device_tenant) {
  auto made = of_client(on, who);
  if (!device_tenant.empty())
    made.device_tenant = device_tenant;
  made.dup = dup;
  return protocol::encode_origin(made);
}

message_ptr with_origin(reactor& on, const protocol::message& will,
                        const client_link& who, std::string_view tenant) {
  auto made = of_client(on, who);
  auto topic = will.topic();
  if (const auto delayed = protocol::parse_delayed_topic(topic);
      delayed && delayed.value())
    topic = delayed.value()->topic;
  if (!tenant.empty() && topic.starts_with(devices::things_prefix))
    made.device_tenant = tenant;
  made.serial = 0; // nothing random in the log of a simulated node
  auto marked = protocol::with_origin(will, made);
  if (const auto asked = protocol::requested_will_of(will)) // It is rewritten.
    return protocol::with_requested_will(*marked, *asked);
  return marked;
}

protocol::origin new_origin(const shared_state& node,
                            protocol::time_point now) {
  const auto lead =
    node.options.world.wall_ms() - shard_ms(node, node.message_clock.at(now));
  return {.node = node.options.name,
          .serial = next_serial(),
          .clock_lead_ms = std::abs(lead) < 1'000 ? 0 : lead};
}

std::int64_t shard_ms(const shared_state& node, protocol::time_point at) {
  if (node.times != nullptr)
    return node.times->to_stored(at);
  static const shard::time_base of_process{std::chrono::steady_clock::now(),
                                           node.options.world.wall_ms()};
  return of_process.to_stored(at);
}

std::string message_id(const protocol::message& x, const protocol::origin& from,
                       std::int64_t received) {
  return hex_of(static_cast<std::uint64_t>(received))
         + hex_of(
           from.serial != 0
             ? from.serial
             : protocol::hash64(x.topic(), protocol::hash64(x.origin())));
}

} // namespace troupe::actors
