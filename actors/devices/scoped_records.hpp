#pragma once
// Finds the job or the file that a caller means by a name. Tenants may use the
// same names, but none that the head office uses, whose jobs reach all devices.

#include "actors/routing/metadata/record_table.hpp"
#include "base/result.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

/// The records of all owners that have this name, by their `scoped_name`.
std::vector<named_record<std::string>>
records_named(const record_board& records, std::string_view prefix,
              std::string_view name);

/// Whether two owners cannot use the same name.
inline bool share_names(std::string_view tenant, std::string_view other) {
  return tenant == other || tenant.empty() || other.empty();
}

/// @param what  `job` or `file`.
base::error no_such_name(std::string_view what, std::string_view name);
base::error ambiguous_name(std::string_view what, std::string_view name);

/// Returns the caller's own. The head office also gets that of a tenant, if no
/// other tenant has the name.
/// @param found  all that have the name; each has a member `tenant`.
template <class T>
base::result<T> choose_named(std::vector<T> found, std::string_view tenant,
                             std::string_view what, std::string_view name) {
  for (auto& one : found)
    if (one.tenant == tenant)
      return std::move(one);
  if (found.empty() || !tenant.empty())
    return no_such_name(what, name);
  if (found.size() > 1)
    return ambiguous_name(what, name);
  return std::move(found.front());
}

} // namespace troupe::actors
