#pragma once
// The features of built-in users and ACL rules. Only sources include this
// header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature imported_accounts{"auth.users.import_file", 12};
inline constexpr feature client_id_passwords{"storing passwords of client IDs",
                                             12};
inline constexpr feature weak_hashes{"storing MD5 and SHA-1 hashes", 12};

} // namespace troupe::base::features
