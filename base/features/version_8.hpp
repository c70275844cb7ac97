#pragma once
// The features of cluster version 8. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {} // namespace troupe::base::features
