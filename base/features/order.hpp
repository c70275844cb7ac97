#pragma once
// The features that keep messages in order. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {} // namespace troupe::base::features
