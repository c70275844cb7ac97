#pragma once
// A subscription that the broker makes for a client when it connects.

#include "protocol/control_packet.hpp"

#include <cstdint>
#include <string>

namespace troupe::protocol {

/// In the settings, both texts may have placeholders such as `${clientid}`.
struct auto_subscription {
  std::string share_prefix; ///< `$share/NAME/`, another such prefix, or empty
  std::string filter;
  subscription_options options;
  std::uint32_t identifier = 0;
  /// It repeats an earlier SUBSCRIBE, which now leads to another filter.
  bool is_repeated = false;
};

} // namespace troupe::protocol
