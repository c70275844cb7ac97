#pragma once
// Raises the cluster version of the shards.

#include "actors/routing/metadata/cluster_versions.hpp"

namespace troupe::actors {

class node;
struct shared_state;

/// Asks the cluster to move to `target`, for which every member must have
/// raised its data format. It does not wait, and it changes nothing if another
/// change of the record comes first, so callers check the record and repeat it.
void propose_target_version(shared_state& shared, base::cluster_version target);

/// Lets the shards that this node leads take their next step towards the target
/// version. Every node calls this once a second, so a finalization does not
/// depend on the node that began it. It does not wait.
void advance_version(shared_state& shared);

/// Raises the version of a started node that is in no cluster. It blocks.
/// @returns false if that did not happen in time; it may still happen later.
bool raise_version_alone(node& alone, base::cluster_version version);

} // namespace troupe::actors
