#pragma once
// The features of the standby site. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature site_checks{"checking the nodes of a site", 10};

} // namespace troupe::base::features
