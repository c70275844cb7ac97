#pragma once
// The names of tenants, and the topics that belong to them.

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::auth {

/// The prefix of the tenants' keys in the cluster metadata. The name follows.
inline constexpr std::string_view tenant_records = "tenant/";
/// The client attribute, or the column, by which a back end names the tenant.
inline constexpr std::string_view tenant_attribute = "tns";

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

inline std::string tenant_record_key(std::string_view name) {
  return std::string{tenant_records}.append(name);
}

/// `NAME/`, below which all topics of a tenant lie. Empty for no tenant.
inline std::string tenant_prefix(std::string_view name) {
  return name.empty() ? std::string{} : std::string{name} + '/';
}

} // namespace troupe::auth
