#pragma once
// The features of the rule engine's sources. No header includes this one.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature leader_fences{"fences for sources and rules", 10};
inline constexpr feature source_states{"stored positions of sources", 10};

} // namespace troupe::base::features
