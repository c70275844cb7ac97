#pragma once
// The feature of reads that count no drops. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature backlog_inspection{"inspecting a backlog", 10};

} // namespace troupe::base::features
