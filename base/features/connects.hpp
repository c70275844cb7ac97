#pragma once
// The features of CONNECT. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {

inline constexpr feature ordered_presence{"the order of client events", 11};

} // namespace troupe::base::features
