#pragma once
// The features about what a login proves and grants. Only sources include this
// header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature token_claims{"the settings name_claim and audience",
                                      13};
inline constexpr feature grant_counts{"counting the clients without a grant",
                                      13};
inline constexpr feature moved_session_users{"the users of moving sessions",
                                             13};

} // namespace troupe::base::features
