#pragma once
// The feature of the hand-over of sessions. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature session_handover{"moving sessions between brokers",
                                          12};

} // namespace troupe::base::features
