#pragma once
// Which API keys and dashboard users an administrator may manage, and which
// roles they may grant. An empty tenant stands for the head office.

#include "admin/operations/access/api_role.hpp"
#include "base/result.hpp"

#include <string>

namespace troupe::actors {
class node;
class record_board;
} // namespace troupe::actors

namespace troupe::admin {

/// The limit of a tenant's keys, and also of its local dashboard users. Every
/// node keeps all of them in memory.
inline constexpr std::size_t tenant_credentials_max = 1'000;

/// Whether an administrator of `manager` may see and change what `owner` owns.
inline bool manages(const std::string& manager, const std::string& owner) {
  return manager.empty() || manager == owner;
}

/// The head office always exists.
bool tenant_exists(actors::record_board& records, const std::string& tenant);

/// Checks that an administrator of `manager` may grant the role, and that its
/// tenant exists.
base::result<void> check_grant(actors::node& node, const scoped_role& role,
                               const std::string& manager);

} // namespace troupe::admin
