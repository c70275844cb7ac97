#pragma once
// The feature of expiry. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// Sessions and retained messages are removed in paced steps, apart from the
/// other timers, and a claim ends its expired session itself.
inline constexpr feature paced_expiry{"expiry in steps", 12};
inline constexpr feature retained_expiry{"retainer.msg_expiry_interval", 12};

} // namespace troupe::base::features
