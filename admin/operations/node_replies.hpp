#pragma once
// Merges the replies of several nodes into one. No I/O.

#include "admin/operations/operation.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::admin {

/// The most rows that `troupe ctl` shows of a list.
inline constexpr std::size_t list_rows_max = 1'000'000;
/// It asks for at most so many of them at a time.
inline constexpr std::size_t list_part_rows_max = 10'000;

/// EMQX's shape: `{"data":[…],"meta":{"count":7,"limit":100,"hasnext":false}}`.
/// @param count  of all rows; nullopt if there are more, and nobody counted.
boost::json::value list_reply(boost::json::array&& rows,
                              std::optional<std::size_t> count,
                              std::size_t limit);

/// The key by which clients, subscriptions and topic filters are sorted.
/// @param here  the node that merges. Its row of a filter comes first.
std::string row_key(const boost::json::value& row, const std::string& here);
/// Sets `meta.cursor` of such a list if more rows follow.
void add_cursor(boost::json::value& list, const std::string& here);
/// The `row_key` that such a cursor stands for.
base::result<std::string> key_of_cursor(const std::string& cursor);

struct node_reply {
  enum class state : std::uint8_t {
    answered,
    silent, ///< It did not answer, and it may have clients.
    dead,   ///< It did not answer, and the cluster has released its clients.
  };
  std::string node;
  operation_result result; ///< without an answer, an error with the reason
  state status = state::answered;

  /// Whether the node may have something that is not in this reply.
  bool is_inconclusive() const;
};

/// Returns `{"data":[…],"nodes":[…]}`. Each row or object in `data` names its
/// node, and `nodes` says which nodes answered and why the others did not.
/// @param replies  begin with this node's, whose error is returned if no node
///                 succeeded.
operation_result merge_replies(operation_scope scope,
                               std::vector<node_reply>&& replies);

/// Keeps the first of equal rows in a reply of `merge_replies`.
void drop_repeated_rows(boost::json::value& merged);

/// Returns the reply of the node that has the client. `not_found` is returned
/// only if every node that may have clients has said so.
/// @param replies  end with this node's.
operation_result owner_reply(std::vector<node_reply>&& replies);

/// Adds the key `node` to a reply that is an object without one.
operation_result with_node_name(operation_result&& result,
                                const std::string& node);

/// Whether a reply was made by `merge_replies`.
bool has_nodes(const boost::json::value& reply);

} // namespace troupe::admin
