#pragma once
// The features of the disk quotas. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {} // namespace troupe::base::features
