#pragma once
// Which storing nodes encrypt their data. A node without a key needs to know,
// because its backup would be a readable copy of their shards.

#include "base/result.hpp"

#include <string>
#include <vector>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::server {

/// Notes in the cluster metadata whether this node stores encrypted shards. It
/// does not wait, and tries again until the change is committed.
/// @param node  has started, and is in a cluster.
void announce_encryption(actors::node& node);

/// An error if this node has no key although one of `members` has.
base::result<void>
check_backup_encryption(actors::node& node,
                        const std::vector<std::string>& members);

/// An error if this node has no key although another one has announced its key.
base::result<void> check_scheduled_encryption(actors::node& node);

} // namespace troupe::server
