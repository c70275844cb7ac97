#pragma once
// The features of receipts after version 9. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature final_receipts{"receipts that stay final", 10};

} // namespace troupe::base::features
