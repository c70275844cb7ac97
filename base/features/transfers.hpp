#pragma once
// The features of snapshots and backups. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature compressed_rows{"compressing rows between nodes", 13};

} // namespace troupe::base::features
