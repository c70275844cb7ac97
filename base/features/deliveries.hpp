#pragma once
// The features of what actions have delivered. Only sources include this
// header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// It also covers parked records, which are read in the same way.
inline constexpr feature kept_deliveries{"keeping delivered messages", 10};
inline constexpr feature slot_cursors{"parallel writes to an SQL target", 11};
inline constexpr feature parked_topics{"parking the records of a topic", 12};
inline constexpr feature bypass_cursors{"passing a topic in an SQL target", 12};

} // namespace troupe::base::features
