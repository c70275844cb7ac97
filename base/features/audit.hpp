#pragma once
// The features of the audit log. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {

/// Earlier programs ignore a key or user whose role they do not know, and let
/// local programs read if they know no other one.
inline constexpr feature auditor_role{"the role auditor", 11};
inline constexpr feature audited_bulks{"the targets of a bulk request", 11};

} // namespace troupe::base::features
