#pragma once
// Makes shards agree with each other whose states are of different moments.

#include "shard/alignment/mismatch_report.hpp"

#include <cstddef>

namespace troupe::actors {
class offline_shards;
} // namespace troupe::actors

namespace troupe::shard {
struct metadata_readers;
} // namespace troupe::shard

namespace troupe::cluster::members {

/// What had to be changed.
struct alignment_report {
  /// Pairs of shards that disagreed about the commands between them.
  std::size_t outboxes = 0;
  shard::mismatch_report repaired{};
  std::size_t held_wills = 0; ///< `go_on_alone` sets it.
};

/// The replicas on one node do not stop at the same moment. One shard may have
/// applied commands that their sender has lost, or may lack commands that the
/// sender considers delivered. This repairs the outboxes, skips the numbers of
/// lost changes, and applies the repairs of `shard::find_mismatches`. It may be
/// repeated after a crash.
/// @param shards  have applied their whole logs.
alignment_report align_shards(actors::offline_shards& shards,
                              const shard::metadata_readers& readers);

} // namespace troupe::cluster::members
