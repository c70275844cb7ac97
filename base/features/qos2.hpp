#pragma once
// The features of QoS 2. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature inbound_probes{"probing for a QoS 2 publication", 10};
inline constexpr feature inbound_surveys{"surveys of QoS 2 publications", 11};
inline constexpr feature inbound_digests{"digests of QoS 2 publications", 12};

} // namespace troupe::base::features
