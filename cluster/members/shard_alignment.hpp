#pragma once
// Makes shards agree with each other whose states are of different moments.

#include "shard/command.hpp"

#include <cstddef>
#include <vector>

namespace troupe::actors {
class offline_shards;
} // namespace troupe::actors

namespace troupe::cluster::members {

/// What had to be changed.
struct alignment_report {
  /// Pairs of shards that disagreed about the commands between them.
  std::size_t outboxes = 0;
  std::size_t filters_added = 0;   ///< for subscriptions that lacked them
  std::size_t filters_removed = 0; ///< of subscriptions that do not exist
  std::size_t qos2_states = 0;     ///< that only one of their two shards had
  std::size_t exclusive_filters = 0;
};

/// The replicas on one node do not stop at the same moment. One shard may have
/// applied commands that their sender has lost, or may lack commands that the
/// sender considers delivered. This repairs the outboxes, and makes the topic
/// shards follow the sessions and the definitions of streams. It may be
/// repeated after a crash.
/// @param shards  have applied their whole logs.
/// @param sink_holds  the subscriptions that the cluster metadata requires.
alignment_report
align_shards(actors::offline_shards& shards,
             const std::vector<shard::hold_command>& sink_holds);

} // namespace troupe::cluster::members
