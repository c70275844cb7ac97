#pragma once
// The features of the online split. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature online_split{"splitting the shard", 11};
/// Streams keep their limit, and delayed messages and repetitions their IDs.
inline constexpr feature lossless_split{
  "splitting a shard with streams or delayed messages", 12};

} // namespace troupe::base::features
