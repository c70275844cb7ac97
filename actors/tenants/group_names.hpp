#pragma once
// The names of tenants' shared groups.

#include <string>
#include <string_view>

namespace troupe::actors {

/// What the broker puts before the name of a tenant's shared group. Without it,
/// the tenant would join the head office's group of the same name and filter,
/// and take its messages. Empty for no tenant.
inline std::string tenant_group_prefix(std::string_view tenant) {
  return tenant.empty() ? std::string{} : "ns:" + std::string{tenant} + "::";
}

} // namespace troupe::actors
