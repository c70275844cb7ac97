#pragma once
// The topics and shared groups to which an API key is restricted.

#include "admin/operations/access/api_role.hpp"
#include "base/result.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

/// Whether every topic that `requested` matches is also matched by `allowed`.
/// `requested` is a topic filter or a topic name.
bool filter_covers(std::string_view allowed, std::string_view requested);

/// An empty list restricts nothing.
struct key_bindings {
  static constexpr std::size_t entries_max = 100;       ///< of each list
  static constexpr std::size_t entry_bytes_max = 1'024; ///< of each entry

  std::vector<std::string> topics{}; ///< topic filters
  std::vector<std::string> groups{}; ///< share names

  /// @param requested  a topic name or a topic filter
  bool allows_topic(std::string_view requested) const;
  bool allows_group(std::string_view name) const;

  /// Checks the entries, and that a key with this role can have bindings. The
  /// other roles reach topics through routes that bindings could not restrict.
  base::result<void> validate(api_role role) const;
};

} // namespace troupe::admin
