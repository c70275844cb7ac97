#pragma once
// The feature of cluster-wide settings. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature cluster_settings{
  "changing this setting for the whole cluster", 12};

} // namespace troupe::base::features
