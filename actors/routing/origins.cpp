#include "actors/routing/origins.hpp"

#include "actors/observation/trace_event.hpp"
#include "actors/routing/routing_shared.hpp"
#include "protocol/hash.hpp"

#include <random>

namespace troupe::actors {

namespace {

std::uint64_t next_serial() {
  thread_local std::uint64_t last = [] {
    std::random_device from;
    return std::uint64_t{from()} << 32U | from();
  }();
  return ++last;
}

} // namespace

protocol::origin new_origin(const routing_shared& node,
                            protocol::time_point now) {
  const auto lead =
    node.options.world.wall_ms() - shard_ms(node, node.message_clock.at(now));
  return {.node = node.options.name,
          .serial = next_serial(),
          .clock_lead_ms = std::abs(lead) < 1'000 ? 0 : lead};
}

std::int64_t shard_ms(const routing_shared& node, protocol::time_point at) {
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
