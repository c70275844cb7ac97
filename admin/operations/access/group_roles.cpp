#include "admin/operations/access/group_roles.hpp"

#include "admin/operations/access/people.hpp"
#include "admin/operations/errors.hpp"
#include "auth/tenant_name.hpp"
#include "net/drivers/ldap_text.hpp"

#include <algorithm>
#include <utility>

namespace troupe::admin {

std::string group_roles::normal_form(std::string_view group) const {
  return names_ == naming::dn ? net::drivers::normal_dn(group)
                              : std::string{group};
}

base::result<group_roles>
group_roles::parse(const std::vector<std::string>& entries, naming names) {
  const bool has_dns = names == naming::dn;
  const std::string example =
    has_dns ? "administrator=cn=ops,dc=example" : "administrator=ops";
  if (entries.empty())
    return ops::invalid("roles: nobody could log in; add an entry such as "
                        + example);
  const auto advice = std::string{" has to be ROLE="}
                      + (has_dns ? "GROUP_DN" : "VALUE")
                      + " or ROLE=*, such as " + example + ", where ROLE is "
                      + std::string{user_role_names};
  group_roles parsed;
  parsed.names_ = names;
  for (const std::string_view text : entries) {
    const auto equals = text.find('=');
    const auto role = scoped_role_from(text.substr(0, equals));
    auto group = equals == std::string_view::npos
                   ? std::string{}
                   : parsed.normal_form(text.substr(equals + 1));
    if (!role || !is_user_role(*role)
        || (!role->tenant.empty() && !auth::is_tenant_name(role->tenant))
        || group.empty() || (has_dns && group != "*" && !group.contains('=')))
      return ops::invalid("roles: " + ops::in_quotes(text) + advice);
    parsed.entries_.push_back({std::move(group), *role});
  }
  return parsed;
}

std::optional<scoped_role>
group_roles::role_of(const std::vector<std::string>& groups) const {
  std::vector<std::string> normal{"*"};
  normal.reserve(groups.size() + 1);
  for (const auto& group : groups)
    normal.push_back(normal_form(group));
  for (const auto& candidate : entries_)
    if (std::ranges::contains(normal, candidate.group))
      return candidate.role;
  return std::nullopt;
}

} // namespace troupe::admin
