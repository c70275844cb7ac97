#pragma once
// The features that keep messages in order. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature acceptance_order{"ordering messages across shards",
                                          10};

} // namespace troupe::base::features
