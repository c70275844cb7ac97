#pragma once
// A subscription that an operator makes or ends for a client.

#include "actors/devices/topic_access.hpp"
#include "protocol/control_packet.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace troupe::actors {

enum class subscribed : std::uint8_t {
  done,
  no_client,       ///< it is not connected to this node
  no_subscription, ///< it has none with this filter
  refused,         ///< the filter is wrong, or the rules do not allow it
  busy,            ///< it subscribes to something else just now
  undecided,       ///< its ACL source has not answered yet
};

/// A message to a connection. Its destructor gives the answer, so the sender
/// also gets one if the actor has ended and its mail is dropped.
struct subscription_order {
  subscription_order() = default;
  subscription_order(const subscription_order&) = delete;
  subscription_order& operator=(const subscription_order&) = delete;
  ~subscription_order() {
    if (answer)
      answer(outcome);
  }

  std::string filter; ///< as the client would send it
  std::optional<protocol::subscription_options> options; ///< nullopt: it ends
  std::string tenant; ///< If it is not empty, the client must belong to it.
  /// What the registry says about the device in the filter, if there is one.
  std::optional<device_registration> registration;
  /// The same order was `undecided` before, so the ACL source has been asked.
  bool is_repeated = false;
  subscribed outcome = subscribed::no_client;
  std::function<void(subscribed)> answer; ///< must not throw
};

} // namespace troupe::actors
