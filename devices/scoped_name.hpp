#pragma once
// The keys of jobs and files, whose names are unique only within a tenant.

#include <string>
#include <string_view>

namespace troupe::devices {

/// `NAME/TENANT`, or the name alone for the head office. Stored data may have a
/// tenant's file or job under the name alone too.
inline std::string scoped_name(std::string_view name, std::string_view tenant) {
  std::string key{name};
  if (!tenant.empty())
    key.append(1, '/').append(tenant);
  return key;
}

/// The name that operators and devices use. It borrows from the key.
inline std::string_view plain_name(std::string_view key) noexcept {
  return key.substr(0, key.find('/'));
}

} // namespace troupe::devices
