#pragma once
// The features of actions that write to S3. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// Connectors of the type `s3`, and the metadata records of `archive_note`.
inline constexpr feature archives{"connectors of the type s3", 13};

} // namespace troupe::base::features
