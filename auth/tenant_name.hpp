#pragma once
// The names of tenants, and the topics that belong to them.

#include "base/tenant_name.hpp"

#include <string>
#include <string_view>

namespace troupe::auth {

/// The prefix of the tenants' keys in the cluster metadata. The name follows.
inline constexpr std::string_view tenant_records = "tenant/";
/// The client attribute, or the column, by which a back end names the tenant.
inline constexpr std::string_view tenant_attribute = "tns";

using base::head_office;
using base::is_namespace;
using base::is_tenant_name;
using base::tenant_name_help;
using base::tenant_name_max;

/// `NAME/`, below which all topics of a tenant lie. Empty for no tenant.
inline std::string tenant_prefix(std::string_view name) {
  return name.empty() ? std::string{} : std::string{name} + '/';
}

} // namespace troupe::auth
