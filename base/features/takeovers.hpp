#pragma once
// The features of takeovers. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature fenced_takeovers{"fencing before a takeover", 10};

} // namespace troupe::base::features
