#pragma once
// Refuses a change of the topic keys that would lose or reorder messages.

#include "actors/shards/backup/offline_shards.hpp"

namespace troupe::server {

/// Shared groups and rules read each shard by itself, so no message whose topic
/// moves may wait for them. A stream's reader looks for a topic without a key
/// in one shard, so no pattern may be removed while a stream has messages.
/// @throws std::runtime_error  names the obstacles and the remedy.
void require_adoptable(actors::offline_shards& shards,
                       const protocol::topic_keys& keys);

} // namespace troupe::server
