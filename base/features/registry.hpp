#pragma once
// The features of the device registry. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature only_enabled_missing{
  "not counting disabled devices as missing", 13};
/// Earlier programs would not escape such a name in a URL.
inline constexpr feature unicode_file_names{"a file name that is not ASCII",
                                            13};
inline constexpr feature derived_cancellation{
  "canceling a job without rewriting its executions", 13};

} // namespace troupe::base::features
