#pragma once
// Questions to all nodes of a cluster, or to the one there is.

#include "admin/api/api_server.hpp"
#include "admin/api/sorted_page.hpp"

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
  std::optional<base::error> failure{};
  /// A node that may have further rows did not answer, and was not declared
  /// dead. Empty if there is none.
  std::string inconclusive{};
};
/// @param what  has the scope `list`, `rows` or `objects`.
node_rows ask_all(api_server& api, const api_request& by,
                  const operation& what);
/// Asks the named node, or all nodes if the name is empty.
node_rows ask_node_or_all(api_server& api, const api_request& by,
                          const operation& what, const std::string& node);

/// Merges the parts of a list that all nodes have, keyed by `row_key`.
/// @param what  has the scope `list`.
/// @param about  receives all that a `node_rows` has besides its rows.
base::result<list_part> ask_for_part(api_server& api, const api_request& by,
                                     const operation& what, node_rows& about);

/// The error for an object that is in none of the rows: `not_found`, or
/// `unavailable` if a node that did not answer may have it.
base::error absent_from(const node_rows& rows, std::string message);

/// For answers without `meta`: a header names the nodes that are missing.
api_result naming_missing(api_result answer, const node_rows& of);

/// A page of all rows. Says which nodes are missing.
api_result page_of_all(node_rows&& all, const api_request& request);

} // namespace troupe::admin
