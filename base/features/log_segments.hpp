#pragma once
// The feature of the log's storage. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {} // namespace troupe::base::features
