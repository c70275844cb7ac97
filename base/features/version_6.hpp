#pragma once
// The features of cluster version 6. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {

inline constexpr feature placement{"placing replicas", 6};

} // namespace troupe::base::features
