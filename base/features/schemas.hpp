#pragma once
// The features of the schema registry. No header includes this one.

#include "base/replayed_features.hpp"

namespace troupe::base::features {

inline constexpr feature extended_schemas{"the syntax of this schema", 10};

} // namespace troupe::base::features
