#pragma once
// The features of approvals. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature job_rosters{"the roster of a job", 10};
inline constexpr feature job_proposals{"loosening an approved job", 10};
inline constexpr feature user_confirmations{"confirming a user", 10};

} // namespace troupe::base::features
