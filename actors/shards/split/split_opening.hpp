#pragma once
// Gives the new shards of a split their replicas and logs.

#include <functional>

namespace troupe::actors {

struct shared_state;

/// Waits until this node's replica of shard 0 has divided its rows, notes the
/// split in the data directory, and begins the new shards. Call it once, on the
/// reactor of shard 0, when the split is done. The node's options must have the
/// new layout, and the new actors must be in `shard_actor::await_split`.
/// @param opened  runs on the same reactor, unless the node ends before.
void open_split_shards(shared_state& node, std::function<void()> opened);

} // namespace troupe::actors
