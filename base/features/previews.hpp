#pragma once
// The features of previews. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// Nodes know the operation `clients count`.
inline constexpr feature connection_counts{
  "counting the clients that a ban disconnects", 12};

} // namespace troupe::base::features
