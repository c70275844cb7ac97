#pragma once
// Subscriptions that an operator makes and ends for a client.

#include "protocol/control_packet.hpp"

#include <cstdint>
#include <string>

namespace troupe::actors {

class node;

enum class subscribed : std::uint8_t {
  done,
  no_client,       ///< it is not connected to this node
  no_subscription, ///< it has none with this filter
  refused,         ///< the filter is wrong, or the rules do not allow it
  busy,            ///< it subscribes to something else just now
};

/// As if the client had sent SUBSCRIBE; it is not told. Waits for a reactor,
/// not for shards. Not on a reactor.
/// @param filter  may begin with `$share/`
/// @param tenant  see `with_client`.
subscribed subscribe_for(node& of, const std::string& client_id,
                         const std::string& filter,
                         const protocol::subscription_options& how,
                         const std::string& tenant = {});
/// Likewise UNSUBSCRIBE.
subscribed unsubscribe_for(node& of, const std::string& client_id,
                           const std::string& filter,
                           const std::string& tenant = {});

} // namespace troupe::actors
