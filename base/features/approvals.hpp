#pragma once
// The features of approvals. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {

inline constexpr feature job_proposals{"loosening an approved job", 10};
inline constexpr feature user_confirmations{"confirming a user", 10};

} // namespace troupe::base::features
