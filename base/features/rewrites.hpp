#pragma once
// The feature of topic rewrites. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature sent_filters{"storing the filter that was sent", 12};

} // namespace troupe::base::features
