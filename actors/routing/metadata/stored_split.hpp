#pragma once
// The split, as this node's cluster metadata has it.

#include "actors/routing/routing_shared.hpp"
#include "shard/split/split_record.hpp"

namespace troupe::actors {

/// Its `shards` is 0 if no split has begun. Thread-safe.
inline shard::split_record stored_split(const routing_shared& node) {
  const auto stored = node.records.find(shard::split_record::key);
  return shard::split_record::parse(stored ? stored->value : std::string{})
    .value_or(shard::split_record{});
}

} // namespace troupe::actors
