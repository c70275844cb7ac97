#pragma once
// The features of logins. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature known_logins{"remembering logins on all nodes", 12};

} // namespace troupe::base::features
