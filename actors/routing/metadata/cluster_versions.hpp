#pragma once
// Tells whether a feature may be used, and raises the version of the shards.

#include "base/result.hpp"
#include "shard/version_record.hpp"

namespace troupe::actors {

class node;
struct shared_state;

// These read only the cluster metadata, so they work without any replica. Any
// thread may call them, but they take a lock.

shard::version_record read_version_record(const shared_state& shared);
/// Whether every shard has the feature's version. A command that is proposed
/// afterwards follows the `version_command` in its shard's log.
bool has_feature(const shared_state& shared, const base::feature& feature);
/// Returns a `conflict` that names the command which enables the feature.
base::result<void> require_feature(const shared_state& shared,
                                   const base::feature& feature);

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
