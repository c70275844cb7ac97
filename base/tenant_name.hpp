#pragma once
// The syntax of a tenant's name.

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace troupe::base {

inline constexpr std::size_t tenant_name_max = 64;
/// Completes an error message about a name that `is_tenant_name` refuses.
inline constexpr std::string_view tenant_name_help =
  "a tenant's name has 1 to 64 letters, digits, '.', '_' or '-', and begins "
  "with a letter or a digit";

/// A valid name is one topic level, and needs no escaping in URLs or labels.
inline bool is_tenant_name(std::string_view name) noexcept {
  const auto is_alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
           || (c >= '0' && c <= '9');
  };
  return !name.empty() && name.size() <= tenant_name_max
         && is_alphanumeric(name.front())
         && std::all_of(name.begin(), name.end(), [&](char c) {
              return is_alphanumeric(c) || c == '.' || c == '_' || c == '-';
            });
}

/// Stands in the place of a tenant's name to grant head-office status.
inline constexpr std::string_view head_office = "@head-office";

/// Whether a user or a listener may have this as its `namespace`.
inline bool is_namespace(std::string_view name) noexcept {
  return name == head_office || is_tenant_name(name);
}

} // namespace troupe::base
