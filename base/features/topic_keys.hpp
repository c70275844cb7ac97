#pragma once
// The feature of topic keys. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature topic_keys{"a topic key", 10};

} // namespace troupe::base::features
