#pragma once
// `troupe ctl`: rows of subscriptions.

#include "actors/node.hpp"
#include "server/text/table.hpp"

#include <boost/json.hpp>

#include <string>

namespace troupe::admin {

/// Those of one client, connected or not.
boost::json::array subscriptions_of(actors::node& of,
                                    const std::string& client_id);
/// @param of_nodes  names the node of each client that is connected.
server::table print_subscription_rows(const boost::json::array& rows,
                                      bool of_nodes = false);

} // namespace troupe::admin
