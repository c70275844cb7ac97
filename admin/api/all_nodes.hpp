#pragma once
// Questions to all nodes of a cluster, or to the one there is.

#include "admin/api/api_server.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

/// By name.
std::vector<std::string> node_names(api_server& api);

/// Rows of all nodes; each names its `node`.
struct node_rows {
  boost::json::array rows{};
  /// `{"node":"b","reason":"…"}` for each one that did not answer.
  boost::json::array missing{};
  /// If nobody did.
  std::optional<ctl_failure> failure{};
};
/// @param command  one that answers rows, objects or lists
node_rows ask_all(api_server& api, const api_request& by,
                  std::string_view command, boost::json::object with = {});
/// Likewise of one node; empty: of all.
node_rows ask_node_or_all(api_server& api, const api_request& by,
                          std::string_view command, boost::json::object with,
                          const std::string& node);

/// For answers without `meta`: a header names the nodes that are missing.
api_result naming_missing(api_result answer, const node_rows& of);

/// A page of all rows. Says which nodes are missing.
api_result page_of_all(node_rows&& all, const api_request& request);

} // namespace troupe::admin
