#pragma once
// The feature of the log's storage. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature log_segments{"storing the log in segment files", 10};

} // namespace troupe::base::features
