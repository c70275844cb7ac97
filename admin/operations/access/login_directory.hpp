#pragma once
// The LDAP directory through which dashboard users log in.

#include "admin/operations/access/api_role.hpp"
#include "admin/operations/access/group_roles.hpp"
#include "base/result.hpp"
#include "config/sections.hpp"
#include "net/drivers/ldap_client.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace troupe::admin {

/// What the directory says about a login.
struct directory_verdict {
  /// The directory's spelling in lower case. Empty if it has no such user.
  std::string name{};
  bool password_is_right = false;
  std::optional<scoped_role> role{}; ///< only with the right password
};

/// Immutable, so any thread may use it. Logins of operators are rare, so each
/// has a connection of its own, and none is kept.
class login_directory {
public:
  /// Reads the files that the settings name, and does not connect.
  static base::result<login_directory>
  from(const config::dashboard_ldap& settings);

  /// Blocks for at most `query_timeout`. An error says that the directory has
  /// failed, and nothing about the password.
  /// @param may_try  gets the directory's spelling of the name. If it returns
  ///                 false, the password is not sent.
  base::result<directory_verdict>
  check(const std::string& name, const std::string& password,
        const std::function<bool(const std::string&)>& may_try) const;

private:
  /// The groups that have one of these DNs as a direct member.
  std::vector<std::string>
  groups_with(net::drivers::ldap_client& client,
              const std::vector<std::string>& members, const std::string& name,
              const net::drivers::patience& limit) const;
  std::vector<std::string> groups_of(net::drivers::ldap_client& client,
                                     const net::drivers::ldap_entry& user,
                                     const std::string& name,
                                     const net::drivers::patience& limit) const;

  config::dashboard_ldap settings_;
  net::drivers::ldap_options options_;
  group_roles roles_;
};

} // namespace troupe::admin
