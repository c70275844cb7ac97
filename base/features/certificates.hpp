#pragma once
// The features of devices' certificates. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature device_certificates{
  "managing the certificates of devices", 10};
inline constexpr feature pending_credentials{"the rotation of credentials", 10};
inline constexpr feature failed_renewals{"the audit log's kind failed", 11};

} // namespace troupe::base::features
