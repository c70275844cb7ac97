#pragma once
// The roles of API keys and dashboard users.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin {

enum class api_role : std::uint8_t {
  viewer,
  publisher,
  administrator,
  consumer,
  auditor ///< reads the audit log, and nothing else
};

/// All role names, for error messages.
inline constexpr std::string_view api_role_names =
  "administrator, viewer, auditor, publisher or consumer, or a tenant's "
  "ns:NAME::administrator, ns:NAME::viewer or ns:NAME::publisher";

constexpr std::string_view to_string(api_role role) noexcept {
  switch (role) {
  case api_role::viewer:
    return "viewer";
  case api_role::publisher:
    return "publisher";
  case api_role::consumer:
    return "consumer";
  case api_role::auditor:
    return "auditor";
  case api_role::administrator:
    break;
  }
  return "administrator";
}

constexpr std::optional<api_role>
api_role_from(std::string_view name) noexcept {
  for (const auto role :
       {api_role::viewer, api_role::publisher, api_role::consumer,
        api_role::auditor, api_role::administrator})
    if (to_string(role) == name)
      return role;
  return std::nullopt;
}

/// A role, which may be limited to one tenant.
struct scoped_role {
  api_role role = api_role::viewer;
  std::string tenant{}; ///< empty: the role applies to the whole broker
};

/// Reads `ROLE` or `ns:TENANT::ROLE`. A tenant has no `auditor`, and no
/// `consumer`; its publishers fetch with the scope `consume`. Whether the
/// tenant exists is not checked.
inline std::optional<scoped_role> scoped_role_from(std::string_view text) {
  std::string_view tenant;
  if (text.starts_with("ns:")) {
    const auto end = text.find("::", 3);
    if (end == std::string_view::npos || end == 3)
      return std::nullopt;
    tenant = text.substr(3, end - 3);
    text.remove_prefix(end + 2);
  }
  const auto role = api_role_from(text);
  if (!role
      || (!tenant.empty()
          && (*role == api_role::consumer || *role == api_role::auditor)))
    return std::nullopt;
  return scoped_role{*role, std::string{tenant}};
}

/// The reverse of `scoped_role_from`.
inline std::string role_text(api_role role, const std::string& tenant) {
  return (tenant.empty() ? std::string{} : "ns:" + tenant + "::")
         + std::string{to_string(role)};
}

} // namespace troupe::admin
