#pragma once
// Which subscriptions `auto_subscribe.topics` gives to one client.

#include "actors/clients/client_info.hpp"
#include "actors/clients/client_view.hpp"
#include "protocol/auto_subscription.hpp"

#include <vector>

namespace troupe::actors {

/// Fills in the placeholders. An entry is left out if the client lacks a value,
/// or has one that would reach the topics of others, which is logged.
std::vector<protocol::auto_subscription>
auto_subscriptions_of(const client_view& client);

/// Repeats the SUBSCRIBE behind a result of `stored_rewrites::moved`.
protocol::auto_subscription repetition_of(const client_view& client,
                                          const subscription_info& moved);

} // namespace troupe::actors
