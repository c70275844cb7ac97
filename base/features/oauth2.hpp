#pragma once
// The feature of access tokens for HTTP services. Only sources include this
// header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// The member `oauth2` of a stored connector or back end.
inline constexpr feature oauth2_clients{"OAuth2 client credentials", 13};

} // namespace troupe::base::features
