// Adds the shards' counts of devices up along the tree of groups.

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "admin/operations/devices/device_lists.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_view.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

devices::device_counts sum_of_counts(const actors::counts_by_name& all) {
  devices::device_counts sum;
  for (const auto& one : all)
    sum += one.second;
  return sum;
}

/// The groups that a request is about.
struct counted_scope {
  bool is_everything = true; ///< It includes the devices without a group.
  std::string root{};        ///< an ID; empty: it lies above the roots
  std::vector<std::string> ids{};

  base::result<actors::counts_by_name> count(const actors::device_store& store,
                                             std::string_view kind) const {
    return is_everything ? store.count_groups(kind)
                         : store.count_groups(kind, ids);
  }
};

/// Appends the rows of groups in the order of a tree, each before its children.
class group_count_rows {
public:
  group_count_rows(const std::vector<devices::device_group>& groups,
                   const actors::counts_by_name& direct, std::size_t depth)
    : direct_(direct),
      depth_(depth == 0 ? groups.size() : depth) {
    for (const auto& group : groups)
      children_[group.parent].push_back(&group);
    for (auto& siblings : children_)
      std::sort(siblings.second.begin(), siblings.second.end(),
                [](const auto* a, const auto* b) {
                  return std::tie(a->name, a->id) < std::tie(b->name, b->id);
                });
  }

  /// @returns the counts of the group and of all groups below it.
  devices::device_counts add_children(const std::string& id,
                                      const std::string& path,
                                      std::size_t level) {
    const auto own = direct_.find(id);
    auto sum = own == direct_.end() ? devices::device_counts{} : own->second;
    // Each list is used once, so a cycle of groups cannot make this endless.
    const auto children = children_.extract(id);
    if (children.empty())
      return sum;
    for (const auto* child : children.mapped()) {
      const auto child_path =
        path.empty() ? child->name : path + '/' + child->name;
      const auto position = rows_.size();
      if (level < depth_)
        rows_.emplace_back(row_of(*child, child_path));
      const auto counts = add_children(child->id, child_path, level + 1);
      if (level < depth_)
        rows_[position].as_object()["counts"] = device_counts_view(counts);
      sum += counts;
    }
    return sum;
  }

  json::array take() { return std::move(rows_); }

private:
  json::object row_of(const devices::device_group& group,
                      const std::string& path) const {
    const auto children = children_.find(group.id);
    json::object row;
    row["id"] = group_id_view(group.id);
    row["name"] = group.name;
    row["parent"] = group_id_view(group.parent);
    row["path"] = path;
    row["namespace"] = group.tenant;
    row["children"] = children == children_.end() ? 0 : children->second.size();
    return row;
  }

  const actors::counts_by_name& direct_;
  std::size_t depth_;
  std::map<std::string, std::vector<const devices::device_group*>> children_;
  json::array rows_;
};

/// Kinds without devices in the scope are left out.
base::result<json::array> kind_count_rows(const actors::device_store& store,
                                          const count_devices& request,
                                          const counted_scope& scope) {
  auto kinds = store.count_kinds(request.tenant);
  if (!kinds)
    return kinds.error();
  json::array rows;
  for (auto& [name, counts] : *kinds) {
    if (counts.total == 0 || (!request.kind.empty() && name != request.kind))
      continue;
    if (!scope.root.empty()) {
      const auto within = scope.count(store, name);
      if (!within)
        return within.error();
      counts = sum_of_counts(*within);
    }
    if (counts.total == 0)
      continue;
    json::object row;
    row["name"] = name;
    row["counts"] = device_counts_view(counts);
    rows.emplace_back(std::move(row));
  }
  return rows;
}

} // namespace

operation_result count_devices::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto& catalog = node.devices->catalog;
  refresh_catalog(node);
  if (const auto known = require_tenant(node, tenant); !known)
    return known.error();
  if (!kind.empty())
    if (const auto known = require_kind(node, kind); !known)
      return known.error();
  counted_scope scope{.is_everything = tenant.empty() && group.empty()};
  std::vector<devices::device_group> groups;
  if (group.empty()) {
    groups = catalog.groups(tenant);
  } else {
    const auto root = require_group(node, group, tenant);
    if (!root)
      return root.error();
    scope.root = root->id;
    for (const auto& id : catalog.subtree(root->id))
      if (auto found = catalog.find_group(id))
        groups.push_back(std::move(*found));
  }
  scope.ids.reserve(groups.size());
  for (const auto& one : groups)
    scope.ids.push_back(one.id);

  const actors::device_store store{node};
  const auto direct = scope.count(store, kind);
  if (!direct)
    return direct.error();
  json::object reply;
  reply["counts"] = device_counts_view(sum_of_counts(*direct));
  if (!without_kinds) {
    auto kinds = kind_count_rows(store, *this, scope);
    if (!kinds)
      return kinds.error();
    reply["kinds"] = std::move(*kinds);
  }
  group_count_rows rows{groups, *direct, depth};
  rows.add_children(scope.root, catalog.path_of(scope.root), 0);
  reply["groups"] = rows.take();
  return json::value(std::move(reply));
}

} // namespace troupe::admin::ops
