#pragma once
// The features of cluster version 8. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature devices{"device management", 8};

} // namespace troupe::base::features
