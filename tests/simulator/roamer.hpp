#pragma once
// The behaviour of a mobile device with a durable session.

#include "tests/simulator/client.hpp"
#include "tests/simulator/draws.hpp"

#include <functional>
#include <string>
#include <utility>

namespace troupe::simulator {

/// A roamer gives up on a silent node, and tries another one. After each move
/// it changes its subscriptions to "news/" and "orders/", and often goes
/// offline, so that the shards must store its messages.
class roamer : private draws {
public:
  /// Connects the client to any node, with Clean Start or without.
  using dialer = std::function<void(client&, bool clean_start)>;

  /// @param has_acl  its rights may change between two connections.
  roamer(random_source& random, client& device, bool has_acl, dialer dial)
    : draws(random),
      device_(device),
      has_acl_(has_acl),
      dial_(std::move(dial)) {}

  void act();
  /// May have another client publish an order for this roamer.
  void publish_for(client& publisher);

private:
  enum class phase : std::uint8_t { moving, subscribing, online, offline };

  void move();
  void change_subscriptions();
  /// The one filter for orders that it wants at present.
  std::string orders() const;

  client& device_;
  bool has_acl_;
  dialer dial_;
  milliseconds asked_at_{0}; ///< its last request, as `client::age`
  phase phase_ = phase::moving;
  std::uint32_t changes_ = 0; ///< of its subscriptions
  bool has_fled_ = false;     ///< It has left a silent node.
  bool has_order_ = false;    ///< since it went offline
};

} // namespace troupe::simulator
