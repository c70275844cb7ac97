#pragma once
// The durable filters that replicas enter in the node's subscription index.

#include "actors/routing/subscription_index.hpp"
#include "shard/state/rows.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::actors {

class node_storage;

/// Carries out `shard::shard_effects::filter_held`.
void index_filter(subscription_index& index, const std::string& share_name,
                  const std::string& filter, bool kept);

/// Takes a replica's filters out of the index before its rows are replaced or
/// deleted. The disk must have all rows, and nothing may be applied any more.
class indexed_filters {
public:
  /// Reads the filters, so a reactor must not call it. Those with a shape, of
  /// which there can be millions, leave the index at once.
  /// @throws storage::storage_error, shard::record_error
  void collect(node_storage& disk, std::uint16_t shard,
               subscription_index& index);
  /// Removes the other filters. On the shard's reactor.
  void remove_from(subscription_index& index);

private:
  std::vector<shard::filter_name> filters_;
};

} // namespace troupe::actors
