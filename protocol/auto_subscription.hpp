#pragma once
// A subscription that the broker makes for a client when it connects.

#include "protocol/control_packet.hpp"

#include <string>

namespace troupe::protocol {

/// In the settings, both texts may have placeholders such as `${clientid}`.
struct auto_subscription {
  std::string share_prefix; ///< `$share/NAME/`, `$queue/` or empty
  std::string filter;
  subscription_options options;
};

} // namespace troupe::protocol
