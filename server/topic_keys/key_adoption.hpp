#pragma once
// Gives restored data other topic keys (ADR 48).

#include "actors/shards/backup/offline_shards.hpp"

#include <cstdint>
#include <string>

namespace troupe::server {

struct adoption_report {
  std::uint64_t retained = 0; ///< messages that have moved
  std::uint64_t delayed = 0;
  std::uint64_t subscriptions = 0;
  /// Sessions that still read in a shard that their filter has left.
  std::uint64_t former_backlogs = 0;
  bool has_receipts = false;

  /// Whole lines for the operator.
  std::string text() const;
};

/// Changes the data of a single node from the keys of `shards` to `keys`. The
/// logs must have been replayed. The change is not atomic, so the caller
/// discards the data unless this returns. Blocks on the disk.
/// @throws std::runtime_error  messages would be lost or reordered.
/// @throws storage::storage_error, shard::record_error
adoption_report adopt_topic_keys(actors::offline_shards& shards,
                                 const protocol::topic_keys& keys);

} // namespace troupe::server
