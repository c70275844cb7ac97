#pragma once
// The features of sessions' cursors. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// A checkpoint moves the cursor in the session's own shard without the outbox.
inline constexpr feature own_cursors{"moving a cursor at once", 11};

} // namespace troupe::base::features
