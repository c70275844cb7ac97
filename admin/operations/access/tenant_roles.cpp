#include "admin/operations/access/tenant_roles.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/errors.hpp"
#include "server/access/tenant_records.hpp"

namespace troupe::admin {

bool tenant_exists(actors::record_board& records, const std::string& tenant) {
  return tenant.empty() || server::tenant_configs(records).contains(tenant);
}

base::result<void> check_grant(actors::node& node, const scoped_role& role,
                               const std::string& manager) {
  if (!manages(manager, role.tenant))
    return base::error{base::error_kind::forbidden,
                       "you can grant only roles of your own tenant, such as "
                         + role_text(api_role::viewer, manager)};
  if (role.tenant.empty())
    return {};
  if (!tenant_exists(node.shared().records, role.tenant))
    return ops::invalid("there is no tenant "
                        + ops::in_quotes(server::shortened(role.tenant, 64))
                        + "; create it first with troupe ctl tenant create");
  return {};
}

} // namespace troupe::admin
