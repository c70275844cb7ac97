#pragma once
// Which User Names a client has to prove.

#include "actors/options/access_control.hpp"
#include "auth/file_authenticator.hpp"
#include "auth/tenant_name.hpp"

namespace troupe::actors {

/// Whether a built-in user of the head office, or of the client's `tenant`, has
/// this name. Another tenant's user does not count, because a tenant could
/// otherwise lock out a fleet by creating a user with its shared name.
inline bool is_guarded_name(const access_control& access, std::string_view name,
                            std::string_view tenant) {
  if (!access.has_user(name))
    return false;
  const auto* users =
    dynamic_cast<const auth::file_authenticator*>(access.method_accounts.get());
  const auto owner = users != nullptr ? users->tenant_of(name) : std::string{};
  return !auth::is_tenant_name(owner) || owner == tenant;
}

} // namespace troupe::actors
