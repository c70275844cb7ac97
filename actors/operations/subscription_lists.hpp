#pragma once
// Pages of this node's subscriptions and topic filters, in bounded memory.

#include "actors/queries/subscription_selection.hpp"
#include "base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

class node;

/// The key by which a list of two columns is sorted and continued.
std::string list_key(std::string_view first, std::string_view second);

struct subscription_search {
  subscription_selection selection{};
  std::string tenant{};          ///< empty: all clients
  std::string client_id{};       ///< empty: all clients; only for subscriptions
  std::optional<bool> durable{}; ///< only for subscriptions
  bool with_offline = false;     ///< adds the offline sessions of all shards
  std::string after{};           ///< a `list_key`
  std::size_t limit = 1;
};

template <class Row>
struct sorted_rows {
  std::vector<Row> rows{};
  bool has_more = false;
  std::optional<std::uint64_t> count{}; ///< of the whole list, without `after`
  bool is_estimate = false;             ///< the count is
};

struct listed_subscription {
  std::string client_id;
  std::string filter; ///< the `whole_filter`
  protocol::subscription_options options;
  std::uint32_t identifier = 0;
  bool is_connected = false;
  bool is_durable = false;
};

struct listed_filter {
  std::string filter; ///< the `whole_filter`
  std::uint64_t connected = 0;
  /// Those of `connected` that the shards count among the filter's holders.
  std::uint64_t holding = 0;
  std::uint64_t offline = 0;
  /// `offline` comes from the shards' counts, so it includes the `holding` of
  /// other nodes, and has subscriptions of QoS 0 only from a sample.
  bool is_estimate = false;
};

// These block, so they are not for reactors. They pass over all connected
// clients, a few hundred in each iteration of a reactor. Their errors are those
// of `shard_queries`.

/// Sorted by `list_key(client_id, filter)`.
base::result<sorted_rows<listed_subscription>>
find_subscriptions(node& of, const subscription_search& search);

/// Sorted by `list_key(filter, label)`.
/// @param label  tells this node's rows from those of other nodes.
/// @param may_estimate  lets a large fleet's offline sessions remain unread.
base::result<sorted_rows<listed_filter>>
find_filters(node& of, const subscription_search& search,
             std::string_view label, bool may_estimate);

} // namespace troupe::actors
