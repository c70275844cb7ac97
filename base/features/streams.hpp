#pragma once
// The features of streams after version 9. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature small_stream_pages{"limiting a stream's page", 10};

} // namespace troupe::base::features
