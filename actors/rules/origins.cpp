#include "actors/rules/origins.hpp"

#include "actors/clients/connection.hpp"
#include "protocol/hash.hpp"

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

protocol::origin of_client(reactor& on, const connection& who) {
  const auto known = who.identity();
  return {.client_id = known.client_id,
          .user_name = known.user_name,
          .peer = text_of(who.remote()),
          .node = on.shared().options.name};
}

} // namespace

std::string origin_of(reactor& on, const connection& who, bool dup) {
  auto made = of_client(on, who);
  made.dup = dup;
  made.serial = next_serial();
  return protocol::encode_origin(made);
}

message_ptr with_origin(reactor& on, const protocol::message& will,
                        const connection& who) {
  return protocol::with_origin(will, of_client(on, who));
}

std::uint64_t next_serial() {
  thread_local std::uint64_t last = [] {
    std::random_device from;
    return std::uint64_t{from()} << 32U | from();
  }();
  return ++last;
}

std::int64_t received_ms(const shared_state& node, const protocol::message& x) {
  if (node.times != nullptr)
    return node.times->to_stored(x.received_at());
  static const cluster::time_base of_process{std::chrono::steady_clock::now(),
                                             node.options.world.wall_ms()};
  return of_process.to_stored(x.received_at());
}

std::string message_id(const protocol::message& x, const protocol::origin& from,
                       std::int64_t received) {
  return hex_of(static_cast<std::uint64_t>(received))
         + hex_of(from.serial != 0 ? from.serial
                                   : protocol::hash64(
                                     x.topic(), protocol::hash64(x.origin())));
}

} // namespace troupe::actors
