#pragma once
// The features of cluster version 7. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature access_backends{"storing an access back end", 7};
inline constexpr feature tenants{"a tenant", 7};
inline constexpr feature operator_logins{"this login method", 7};
inline constexpr feature sm3_hashes{"storing an SM3 hash", 7};

} // namespace troupe::base::features
