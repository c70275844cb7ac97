#pragma once
// The feature behind `[move]`. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature move_link{"the link of [move]", 12};

} // namespace troupe::base::features
