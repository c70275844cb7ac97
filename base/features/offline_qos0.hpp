#pragma once
// The feature behind `mqtt.offline_qos0`. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature offline_qos0{"QoS 0 for offline sessions", 10};

} // namespace troupe::base::features
