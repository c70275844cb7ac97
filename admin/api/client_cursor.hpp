#pragma once
// Pages of clients by cursor, for `GET /clients_v2`.

#include "admin/api/api_server.hpp"
#include "admin/operations/clients/client_pages.hpp"

namespace troupe::admin {

struct cursor_page {
  boost::json::array rows{};
  std::string next{};           ///< the cursor; empty after the last page
  boost::json::array missing{}; ///< the nodes that did not answer
};

/// Walks through the connected clients node by node, and then through the
/// offline sessions. A client that stays connected, or stays offline, during a
/// walk appears exactly once, and a late page costs no more than the first.
/// Reads `cursor` and `limit` from the request. For blocking handlers.
/// @param nodes  whose connected clients are listed, sorted by name
base::result<cursor_page>
clients_by_cursor(api_server& api, const api_request& request,
                  ops::query_clients query,
                  const std::vector<std::string>& nodes, bool with_offline);

} // namespace troupe::admin
