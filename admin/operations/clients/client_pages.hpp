#pragma once
// Clients as JSON rows, and pages of them.

#include "actors/operations/operations.hpp"
#include "admin/operations/operation.hpp"

#include <functional>

namespace troupe::admin::ops {

/// The keys are those of EMQX's client objects where the meaning is the same.
boost::json::object client_row(const actors::client_info& x,
                               const std::string& node);
boost::json::object client_row(const actors::offline_session& x);

/// Receives one row, which is valid only during the call.
using client_row_taker = std::function<void(const boost::json::object&)>;

/// Returns a page of one node's clients as
/// `{"data":[…],"passed":N,"more":false,"next":N}`, where `passed` counts the
/// rows that were skipped. An empty filter matches every client.
struct query_clients {
  static constexpr operation_traits traits{.name = "clients query"};
  std::vector<std::string> client_ids{};
  std::vector<std::string> user_names{};
  std::string like_client_id{};
  std::string like_user_name{};
  std::string address{};
  std::string listener{};
  std::optional<bool> clean_start{};
  std::optional<int> version{};
  std::optional<std::int64_t> connected_max_s{};
  std::optional<std::int64_t> connected_min_s{};
  std::size_t skip = 0;
  std::size_t limit = 100;
  bool count = false;     ///< adds `count`, the number of all matches
  bool offline = false;   ///< lists sessions without a connection instead
  std::uint64_t from = 0; ///< `next` of the previous reply, to go on from there
  std::string after{};    ///< with `offline`: the client id to go on behind
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  /// Passes each row to `take`, and returns the reply without `data`.
  base::result<boost::json::object> stream(actors::node& node,
                                           const client_row_taker& take) const;
};
BOOST_DESCRIBE_STRUCT(query_clients, (),
                      (client_ids, user_names, like_client_id, like_user_name,
                       address, listener, clean_start, version, connected_max_s,
                       connected_min_s, skip, limit, count, offline, from,
                       after, tenant))

} // namespace troupe::admin::ops
