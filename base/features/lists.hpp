#pragma once
// The feature of lists that other nodes filter and continue. Only sources
// include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature list_pages{"reading lists by pages", 12};

} // namespace troupe::base::features
