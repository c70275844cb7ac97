#pragma once
// The features of the audit log. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature audit_chains{"keeping the audit log by time", 10};
/// Earlier programs would append plain lines to them.
inline constexpr feature encrypted_audit_files{"encrypted audit files", 10};
inline constexpr feature receipt_senders{"the sender in a receipt", 10};

} // namespace troupe::base::features
