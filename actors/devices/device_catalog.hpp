#pragma once
// The kinds and groups that a node knows.

#include "base/result.hpp"
#include "devices/group_tree.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::auth {
class acl;
} // namespace troupe::auth

namespace troupe::shard {
struct shared_record;
} // namespace troupe::shard

namespace troupe::actors {

struct device_shared;

/// A kind with its parsed ACL rules.
struct compiled_kind {
  devices::device_kind kind{};
  std::shared_ptr<const auth::acl> acl{}; ///< null: it has no rules
};

/// Follows the cluster metadata, so it has a change when the `put` of its
/// record returns on this node. Thread-safe. An empty `tenant` sees all groups.
class device_catalog {
public:
  /// Called once, before the node starts. From then on, it keeps
  /// `device_shared::has_devices` true while there is a kind.
  /// @param acl_changed  is called on a reactor when a kind's ACL has changed.
  void follow(device_shared& node, std::function<void()> acl_changed);

  std::optional<devices::device_kind> find_kind(std::string_view name) const;
  /// Copies nothing, so it suits logins. Null if there is no such kind.
  std::shared_ptr<const compiled_kind>
  find_compiled_kind(std::string_view name) const;
  /// By name.
  std::vector<devices::device_kind> kinds() const;
  /// The kinds with `enroll`, by name.
  std::vector<std::shared_ptr<const compiled_kind>> enrolling_kinds() const;

  std::optional<devices::device_group> find_group(std::string_view id) const;
  /// By ID.
  std::vector<devices::device_group> groups(std::string_view tenant) const;
  /// By name. The children of the empty ID are the roots.
  std::vector<devices::device_group> children(std::string_view id,
                                              std::string_view tenant) const;
  /// The IDs of a group and of all groups below it, ascending.
  std::vector<std::string> subtree(std::string_view id) const;
  /// The names from the root down to the group, as in `east/outlet-17`.
  std::string path_of(std::string_view id) const;
  /// Finds a group by the result of `path_of`.
  std::optional<devices::device_group> find_path(std::string_view path,
                                                 std::string_view tenant) const;
  /// Finds a group as a request names it: by its ID, or else by its path.
  std::optional<devices::device_group>
  resolve_group(std::string_view id_or_path, std::string_view tenant) const;

  /// Returns `read(const group_tree&)`, which has to be quick, because a change
  /// of a group waits for it on a reactor.
  template <class F>
  auto read_groups(const F& read) const {
    const std::shared_lock lock(groups_mutex_);
    return read(groups_);
  }

private:
  /// @returns whether the ACL rules of an existing kind have changed.
  bool kind_changed(const std::string& name, const shard::shared_record* now);
  bool has_kinds() const;

  mutable std::mutex kinds_mutex_;
  std::map<std::string, std::shared_ptr<const compiled_kind>, std::less<>>
    kinds_;
  mutable std::shared_mutex groups_mutex_;
  devices::group_tree groups_;
};

using devices::check_group_path;

/// Finds the group of each path, and creates the missing ones. A new root
/// belongs to `tenant`. It writes many records at once, and blocks.
/// @returns one result for each path.
std::vector<base::result<devices::device_group>>
ensure_group_paths(device_shared& node, const std::vector<std::string>& paths,
                   const std::string& tenant);

} // namespace troupe::actors
