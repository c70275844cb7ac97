#pragma once
// The features of hook servers. No header includes this one.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature hook_servers{"hook servers", 10};
inline constexpr feature hook_outage_settings{
  "allow_lower_qos and outage_timeout of a hook server", 11};

} // namespace troupe::base::features
