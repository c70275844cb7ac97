#pragma once
// `troupe ctl`: rows of subscriptions.

#include "server/text/table.hpp"

#include <boost/json.hpp>

#include <string>

namespace troupe::admin {

/// @param of_nodes  names the node of each client that is connected.
server::table print_subscription_rows(const boost::json::array& rows,
                                      bool of_nodes = false);

} // namespace troupe::admin
