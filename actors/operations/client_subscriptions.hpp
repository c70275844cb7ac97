#pragma once
// Subscriptions that an operator makes and ends for a client.

#include "actors/clients/session/subscription_order.hpp"

#include <string>

namespace troupe::actors {

class node;

/// As if the client had sent SUBSCRIBE; it is not told. Waits for a reactor
/// and up to five seconds for an ACL source, not for shards. Not on a reactor.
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
