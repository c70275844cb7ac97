#pragma once
// The groups of devices, indexed by ID and by their place in the tree.

#include "devices/catalog.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::devices {

/// Each group is a record of its own, so concurrent changes on two nodes can
/// leave a missing parent or a cycle. Every walk is therefore bounded.
/// Pointers are valid until the next change. Not thread-safe.
class group_tree {
public:
  using table = std::map<std::string, device_group, std::less<>>;

  group_tree() = default;
  // The indexes point into the table.
  group_tree(group_tree&&) noexcept = default;
  group_tree& operator=(group_tree&&) noexcept = default;

  void put(device_group group);
  void erase(std::string_view id);

  const table& all() const noexcept { return by_id_; }
  /// Rises with each change.
  std::uint64_t revision() const noexcept { return revision_; }
  const device_group* find(std::string_view id) const;
  /// @param parent  empty for a root.
  const device_group* find_child(std::string_view parent,
                                 std::string_view name) const;
  const device_group* find_path(std::string_view path) const;
  /// By name. The children of the empty ID are the roots.
  std::vector<const device_group*> children(std::string_view id) const;
  /// The IDs of a group and of all groups below it, ascending.
  std::vector<std::string> subtree(std::string_view id) const;
  /// Empty for an unknown ID.
  std::string path_of(std::string_view id) const;

  /// Follows a path from its root.
  /// @returns the group, or else the first missing group on the way, which has
  ///          an unused ID and the version 0. The error is `conflict` if
  ///          `tenant` is not empty and the root is another owner's.
  base::result<device_group> next_for_path(std::string_view path,
                                           const std::string& tenant) const;
  /// Whether a known group may take the name and the parent that it has here.
  base::result<void> check_move(const device_group& moved) const;

private:
  /// The group and the groups above it, the root last.
  std::vector<const device_group*> lineage(std::string_view id) const;
  std::string unused_id(const device_group& group) const;

  table by_id_;
  std::set<std::string> places_; ///< parent, name and ID, with NUL between them
  // An import looks up each level of each row, so these take constant time.
  std::unordered_map<std::string_view, const device_group*> id_index_;
  /// By parent and name, which only concurrent changes can give to two groups.
  std::unordered_multimap<std::string, const device_group*> name_index_;
  std::uint64_t revision_ = 0;
};

/// Checks the names and the depth of a path of groups.
base::result<void> check_group_path(std::string_view path);

} // namespace troupe::devices
