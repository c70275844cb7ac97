#pragma once
// Gives the users of an LDAP directory or an OpenID provider their roles.

#include "admin/operations/access/api_role.hpp"
#include "base/result.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

class group_roles {
public:
  enum class naming : std::uint8_t {
    dn,    ///< Any spelling of a DN matches.
    exact, ///< the values of a claim
  };

  /// @param entries  each is `ROLE=GROUP`, or `ROLE=*` for all users
  static base::result<group_roles>
  parse(const std::vector<std::string>& entries, naming names);

  /// The role of the first entry that names one of the groups.
  std::optional<scoped_role>
  role_of(const std::vector<std::string>& groups) const;

private:
  std::string normal_form(std::string_view group) const;

  struct entry {
    std::string group; ///< in normal form
    scoped_role role;
  };
  naming names_ = naming::exact;
  std::vector<entry> entries_;
};

} // namespace troupe::admin
