#pragma once
// The kinds and groups that a node knows.

#include "base/result.hpp"
#include "devices/catalog.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

struct shared_state;

/// Follows the cluster metadata, so it has a change when the `put` of its
/// record returns on this node. Thread-safe. An empty `tenant` sees all groups.
class device_catalog {
public:
  /// Called once, before the node starts. From then on, it keeps
  /// `shared_state::has_devices` true while there is a kind.
  void follow(shared_state& node);

  std::optional<devices::device_kind> find_kind(std::string_view name) const;
  /// By name.
  std::vector<devices::device_kind> kinds() const;

  std::optional<devices::device_group> find_group(std::string_view id) const;
  /// By ID.
  std::vector<devices::device_group> groups(std::string_view tenant) const;
  /// The IDs of a group and of all groups below it, ascending.
  std::vector<std::string> subtree(std::string_view id) const;
  /// The names from the root down to the group, as in `east/outlet-17`.
  std::string path_of(std::string_view id) const;
  /// Finds a group by the result of `path_of`.
  std::optional<devices::device_group> find_path(std::string_view path,
                                                 std::string_view tenant) const;
};

/// Checks the names and the depth of a path of groups.
base::result<void> check_group_path(std::string_view path);
/// Finds the group of each path, and creates the missing ones for `tenant`. It
/// writes many records at once, and blocks.
/// @returns one result for each path.
std::vector<base::result<devices::device_group>>
ensure_group_paths(shared_state& node, const std::vector<std::string>& paths,
                   const std::string& tenant);

} // namespace troupe::actors
