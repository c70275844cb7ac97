#pragma once
// The part of a lease's id that ties it to its group.

#include "base/secrets.hpp"

#include <string>
#include <string_view>

namespace troupe::admin {

/// What the ids of all leases of a group end with. It lets any node refuse an
/// id that is sent to another group's route, without asking the node that has
/// the lease.
inline std::string lease_group_tag(std::string_view group) {
  return base::to_hex(base::view(base::sha256(group)).substr(0, 4));
}

/// What follows the number in the ids of one group member's leases. Its random
/// part keeps those who have not fetched from that member from guessing them.
inline std::string new_lease_suffix(std::string_view group) {
  return '-' + base::to_hex(base::random_bytes(8)) + lease_group_tag(group);
}

} // namespace troupe::admin
