#pragma once
// The feature of the retained messages. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// An older program would take the index's rows for damaged messages.
inline constexpr feature retained_index{"the index of retained topics", 12};

} // namespace troupe::base::features
