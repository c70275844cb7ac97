#pragma once
// The features of shared groups and of poison messages. Only sources include
// this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature group_key_gates{"a gate for each key of a group", 13};

} // namespace troupe::base::features
