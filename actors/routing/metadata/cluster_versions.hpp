#pragma once
// Tells whether a feature may be used.

#include "base/result.hpp"
#include "shard/version_record.hpp"

namespace troupe::actors {

struct routing_shared;

// These read only the cluster metadata, so they work without any replica. Any
// thread may call them, but they take a lock.

shard::version_record read_version_record(const routing_shared& shared);
/// Whether every shard has the feature's version. A command that is proposed
/// afterwards follows the `version_command` in its shard's log.
bool has_feature(const routing_shared& shared, const base::feature& feature);
/// Returns a `conflict` that names the command which enables the feature.
base::result<void> require_feature(const routing_shared& shared,
                                   const base::feature& feature);

} // namespace troupe::actors
