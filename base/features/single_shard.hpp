#pragma once
// The features of data with one shard. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {

/// The leader returns a publisher's messages on all topics behind a returned
/// one. An earlier program would not pause for that to end.
inline constexpr feature publisher_order{"ordering a publisher's topics", 11};

} // namespace troupe::base::features
