#include "devices/group_tree.hpp"

#include "protocol/hash.hpp"

#include <algorithm>

namespace troupe::devices {

namespace {

std::string place_prefix(std::string_view parent, std::string_view name) {
  return std::string{parent}.append(1, '\0').append(name).append(1, '\0');
}

std::string place_of(const device_group& group) {
  return place_prefix(group.parent, group.name) + group.id;
}

base::error too_many_levels(std::string_view path) {
  return {base::error_kind::invalid,
          "the group " + quoted_value(path) + " would lie below level "
            + std::to_string(device_group::levels_max)
            + ", which is the limit"};
}

} // namespace

void group_tree::put(device_group group) {
  erase(group.id);
  places_.insert(place_of(group));
  auto id = group.id;
  const auto& stored =
    by_id_.emplace(std::move(id), std::move(group)).first->second;
  id_index_.emplace(stored.id, &stored);
  name_index_.emplace(place_prefix(stored.parent, stored.name), &stored);
  ++revision_;
}

void group_tree::erase(std::string_view id) {
  const auto* group = find(id);
  if (group == nullptr)
    return;
  const auto named =
    name_index_.equal_range(place_prefix(group->parent, group->name));
  name_index_.erase(
    std::find_if(named.first, named.second,
                 [group](const auto& entry) { return entry.second == group; }));
  id_index_.erase(id);
  places_.erase(place_of(*group));
  by_id_.erase(by_id_.find(id));
  ++revision_;
}

const device_group* group_tree::find(std::string_view id) const {
  const auto found = id_index_.find(id);
  return found == id_index_.end() ? nullptr : found->second;
}

const device_group* group_tree::find_child(std::string_view parent,
                                           std::string_view name) const {
  const auto named = name_index_.equal_range(place_prefix(parent, name));
  // Of two groups in one place, all nodes choose the same.
  const auto found = std::min_element(
    named.first, named.second,
    [](const auto& a, const auto& b) { return a.second->id < b.second->id; });
  return found == named.second ? nullptr : found->second;
}

const device_group* group_tree::find_path(std::string_view path) const {
  const device_group* group = nullptr;
  std::string_view parent;
  for (const auto name : names_in_path(path)) {
    group = find_child(parent, name);
    if (group == nullptr)
      break;
    parent = group->id;
  }
  return group;
}

std::vector<const device_group*>
group_tree::children(std::string_view id) const {
  const auto prefix = std::string{id} + '\0';
  std::vector<const device_group*> found;
  for (auto at = places_.lower_bound(prefix);
       at != places_.end() && at->starts_with(prefix); ++at)
    found.push_back(find(std::string_view{*at}.substr(at->rfind('\0') + 1)));
  return found;
}

std::vector<std::string> group_tree::subtree(std::string_view id) const {
  std::vector<std::string> ids;
  if (find(id) != nullptr)
    ids.emplace_back(id);
  // Each group has one parent, so only a cycle through `id` could repeat one.
  for (std::size_t i = 0; i < ids.size(); ++i)
    for (const auto* child : children(ids[i]))
      if (child->id != id)
        ids.push_back(child->id);
  std::sort(ids.begin(), ids.end());
  return ids;
}

std::vector<const device_group*>
group_tree::lineage(std::string_view id) const {
  std::vector<const device_group*> groups;
  for (const auto* group = find(id);
       group != nullptr
       && std::find(groups.begin(), groups.end(), group) == groups.end();
       group = find(group->parent))
    groups.push_back(group);
  return groups;
}

std::string group_tree::path_of(std::string_view id) const {
  const auto groups = lineage(id);
  std::string path;
  for (auto at = groups.rbegin(); at != groups.rend(); ++at)
    path.append(path.empty() ? "" : "/").append((*at)->name);
  return path;
}

/// Nodes that create one group at the same time compute the same ID, so the
/// compare-and-swap of its record lets only one of them succeed.
std::string group_tree::unused_id(const device_group& group) const {
  constexpr std::uint64_t smallest = 100'000'000;
  const auto place = place_prefix(group.parent, group.name) + group.tenant;
  for (std::uint64_t attempt = 0;; ++attempt)
    if (auto id = std::to_string(
          smallest + protocol::hash64(place, attempt) % (9 * smallest));
        find(id) == nullptr)
      return id;
}

base::result<device_group>
group_tree::next_for_path(std::string_view path,
                          const std::string& tenant) const {
  if (const auto valid = check_group_path(path); !valid)
    return valid.error();
  device_group reached{.tenant = tenant};
  for (const auto name : names_in_path(path)) {
    const auto* child = find_child(reached.id, name);
    if (child == nullptr) {
      device_group missing{.name = std::string{name},
                           .parent = reached.id,
                           .tenant = reached.tenant};
      missing.id = unused_id(missing);
      return missing;
    }
    if (!tenant.empty() && child->tenant != tenant)
      return base::error{base::error_kind::conflict,
                         "the group " + quoted_value(name)
                           + " does not belong to the tenant " + tenant
                           + "; begin the path with another name"};
    reached = *child;
  }
  return reached;
}

base::result<void> group_tree::check_move(const device_group& moved) const {
  if (auto valid = check_group_name(moved.name); !valid)
    return valid;
  const auto above = lineage(moved.parent);
  const auto path =
    (above.empty() ? std::string{} : path_of(moved.parent) + '/') + moved.name;
  if (std::find(above.begin(), above.end(), find(moved.id)) != above.end())
    return base::error{base::error_kind::invalid,
                       "a group cannot be moved below itself"};
  if (!above.empty() && above.front()->tenant != moved.tenant)
    return base::error{base::error_kind::invalid,
                       "a group cannot be moved to another tenant; create a "
                       "group there, and move the devices"};
  if (above.empty() && !moved.parent.empty())
    return base::error{
      base::error_kind::conflict,
      "the parent of the group has been deleted; name another parent"};
  // The group itself may be in that place already, beside another one.
  const auto siblings = children(moved.parent);
  if (std::any_of(siblings.begin(), siblings.end(), [&](const auto* other) {
        return other->name == moved.name && other->id != moved.id;
      }))
    return base::error{base::error_kind::conflict,
                       "the group " + quoted_value(path) + " exists already"};
  const auto old_level = lineage(moved.id).size();
  for (const auto& id : subtree(moved.id))
    if (above.size() + 1 + lineage(id).size()
        > old_level + device_group::levels_max)
      return too_many_levels(id == moved.id ? path : path_of(id));
  return {};
}

base::result<void> check_group_path(std::string_view path) {
  const auto names = names_in_path(path);
  if (names.size() > device_group::levels_max)
    return too_many_levels(path);
  for (const auto name : names)
    if (auto valid = check_group_name(name); !valid)
      return valid;
  return {};
}

} // namespace troupe::devices
