#include "admin/operations/devices/device_groups.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/job_driver.hpp"
#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/certificates/certificate_retirement.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_view.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_replies.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/tenant_name.hpp"
#include "devices/row_keys.hpp"

#include <algorithm>
#include <map>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace group_steps {

actors::text_table table(actors::shared_state& node) {
  return {node.records, devices::group_records};
}

using devices::device_group;

/// The group that a request is about, as the cluster has it now.
base::result<device_group> current(actors::shared_state& node,
                                   std::string_view id_or_path,
                                   std::string_view tenant,
                                   std::optional<std::uint64_t> version) {
  refresh_catalog(node);
  auto group = require_group(node, id_or_path, tenant);
  if (!group)
    return as_missing(group.error());
  if (const auto same = check_version(version, group->version); !same)
    return same.error();
  return group;
}

base::result<void> check_unused(actors::shared_state& node,
                                const device_group& group) {
  const auto& catalog = node.devices->catalog;
  const auto title = "the group " + devices::quoted_value(group.name);
  if (!catalog.children(group.id, {}).empty())
    return conflict(title + " has groups below it; delete or move them first");
  auto counts = actors::device_store{node}.count_groups(
    {}, std::vector<std::string>{group.id});
  if (!counts)
    return counts.error();
  if (const auto total = (*counts)[group.id].total; total != 0)
    return conflict(title + " still has devices (" + std::to_string(total)
                    + "); delete or move them first");
  if (actors::references_of_open_jobs(node).groups.contains(group.id))
    return conflict("a job for " + title + " has not ended; cancel it first");
  for (const auto& entry : catalog.enrolling_kinds())
    if (entry->kind.enroll_group == group.id)
      return conflict("the device kind " + entry->kind.name
                      + " enrolls devices into " + title
                      + "; change the kind first");
  return {};
}

/// For a request of the head office that names no tenant.
base::result<void> check_office_path(const actors::shared_state& node,
                                     const std::string& path,
                                     bool names_office) {
  const auto next =
    node.devices->catalog.read_groups([&](const devices::group_tree& tree) {
      return tree.next_for_path(path, std::string{});
    });
  if (!next)
    return next.error();
  if (!names_office)
    return check_implicit_root(node, *next);
  if (!next->tenant.empty())
    return conflict("the path belongs to the tenant " + next->tenant
                    + "; begin it with another name");
  return {};
}

base::result<void> check_move(const actors::shared_state& node,
                              const device_group& moved) {
  return node.devices->catalog.read_groups(
    [&](const devices::group_tree& tree) { return tree.check_move(moved); });
}

/// Undoes a committed move if a concurrent change of another group has made it
/// invalid, for example by closing a cycle.
base::result<void> confirm_move(actors::shared_state& node,
                                const device_group& before) {
  const auto moved = current(node, before.id, {}, std::nullopt);
  if (!moved)
    return moved.error();
  if (check_move(node, *moved))
    return {};
  if (auto restored =
        table(node).put(before.id, to_record(before), moved->version);
      !restored && !actors::is_outdated(restored))
    return restored;
  return conflict("another request has changed the tree of groups at the same "
                  "time; try again");
}

/// About how many rows the deletion of a device changes.
std::size_t rows_of(const devices::device& one) {
  std::size_t rows = 4 + one.shadows.size() + 4 * one.open_jobs.size();
  for (std::size_t ring = 0; ring < one.timeline.size(); ++ring)
    rows += std::min(one.timeline[ring], devices::timeline_ring_sizes[ring]);
  return rows;
}

/// An old device has a long timeline, so fewer of them fit into one change.
std::vector<actors::shard_change>
deletions_of(const actors::device_store& store,
             const std::vector<devices::device>& all) {
  constexpr std::size_t rows_max = 8'192;
  struct open_change {
    std::size_t place = 0;
    std::size_t rows = rows_max;
  };
  std::map<std::uint16_t, open_change> by_shard;
  std::vector<actors::shard_change> changes;
  for (const auto& one : all) {
    const auto number = store.shard_of(one.name);
    auto& open = by_shard[number];
    if (open.rows >= rows_max) {
      open = {changes.size(), 0};
      changes.emplace_back(number, devices::change{devices::delete_devices{}});
    }
    open.rows += rows_of(one);
    std::get<devices::delete_devices>(changes[open.place].second.what)
      .items.push_back({one.name, one.id, one.version});
  }
  return changes;
}

/// Deletes the tenant's devices among those that the keys name.
base::result<void> delete_scanned(const actors::device_store& store,
                                  std::vector<std::string> prefixes,
                                  const std::string& tenant,
                                  const certificate_retirement& retirement) {
  actors::row_scan range{.prefixes = std::move(prefixes)};
  do {
    auto page = store.scan_devices(range);
    if (!page)
      return page.error();
    std::erase_if(page->rows, [&](const devices::device& row) {
      return row.settings.tenant != tenant;
    });
    if (auto retired = retirement.of_devices(page->rows); !retired)
      return retired;
    for (const auto& applied : store.apply_all(deletions_of(store, page->rows)))
      if (!applied)
        return applied.error();
    range.after = std::move(page->next);
  } while (!range.after.empty());
  return {};
}

base::result<bool> has_devices(const actors::device_store& store,
                               const std::string& tenant) {
  const auto counts = store.count_kinds(tenant);
  if (!counts)
    return counts.error();
  return std::any_of(counts->begin(), counts->end(),
                     [](const auto& kind) { return kind.second.total != 0; });
}

} // namespace group_steps
} // namespace

operation_result
create_device_group::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  if (!tenant.empty() && !owner.empty() && owner != tenant)
    return base::error{base::error_kind::forbidden,
                       "a tenant can create groups only for itself"};
  const bool names_office = owner == base::head_office;
  const auto& root_tenant = owner.empty() || names_office ? tenant : owner;
  if (!tenant_exists(node.records, root_tenant))
    return invalid(no_such_tenant(root_tenant).message);
  const auto& catalog = node.devices->catalog;
  auto full_path = path;
  if (!parent.empty()) {
    const auto above = require_group(node, parent, tenant);
    if (!above)
      return above.error();
    full_path = catalog.path_of(above->id) + '/' + path;
  }
  if (catalog.find_path(full_path, root_tenant))
    return conflict("the group " + devices::quoted_value(full_path)
                    + " exists already");
  if (root_tenant.empty())
    if (const auto valid =
          group_steps::check_office_path(node, full_path, names_office);
        !valid)
      return valid.error();
  const auto created = actors::ensure_group_paths(
    node, std::vector<std::string>{full_path}, root_tenant);
  if (!created.front())
    return created.front().error();
  return json::value(group_view(catalog, *created.front()));
}

std::string create_device_group::log_text() const { return log_word(path); }

operation_result
change_device_group::run(const operation_context& context) const {
  auto& node = context.node.shared();
  for (;;) {
    auto changed = group_steps::current(node, group, tenant, version);
    if (!changed)
      return changed.error();
    const auto before = *changed;
    changed->name = name.value_or(changed->name);
    if (parent)
      changed->parent.clear();
    if (parent && !parent->empty()) {
      const auto above = require_group(node, *parent, tenant);
      if (!above)
        return above.error();
      changed->parent = above->id;
    }
    if (const auto valid = group_steps::check_move(node, *changed); !valid)
      return valid.error();
    const auto stored = group_steps::table(node).put(
      changed->id, to_record(*changed), changed->version);
    if (actors::is_outdated(stored))
      continue;
    if (!stored)
      return stored.error();
    if (const auto confirmed = group_steps::confirm_move(node, before);
        !confirmed)
      return confirmed.error();
    return show_device_group{changed->id}.run(context);
  }
}

std::string change_device_group::log_text() const { return log_word(group); }

operation_result
list_device_groups::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  const auto& catalog = node.devices->catalog;
  std::vector<devices::device_group> found;
  if (parent.empty())
    found = catalog.groups(tenant);
  else if (const auto above = require_group(node, parent, tenant))
    found = catalog.children(above->id, tenant);
  else
    return as_missing(above.error());
  std::vector<std::pair<std::string, std::size_t>> order;
  order.reserve(found.size());
  for (std::size_t i = 0; i < found.size(); ++i)
    order.emplace_back(catalog.path_of(found[i].id), i);
  std::sort(order.begin(), order.end());
  json::array rows;
  for (auto i = skip; i < order.size() && rows.size() < limit; ++i)
    rows.emplace_back(group_view(catalog, found[order[i].second]));
  return list_reply(std::move(rows), found.size(), limit);
}

operation_result
show_device_group::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto found = group_steps::current(node, group, tenant, std::nullopt);
  if (!found)
    return found.error();
  return json::value(group_view(node.devices->catalog, *found));
}

operation_result
delete_device_group::run(const operation_context& context) const {
  auto& node = context.node.shared();
  for (;;) {
    const auto found = group_steps::current(node, group, tenant, version);
    if (!found)
      return found.error();
    if (const auto unused = group_steps::check_unused(node, *found); !unused)
      return unused.error();
    const auto erased =
      group_steps::table(node).erase(found->id, found->version);
    if (actors::is_outdated(erased))
      continue;
    if (!erased)
      return erased.error();
    // A device or a group may have been created in it since the first check.
    const auto unused = group_steps::check_unused(node, *found);
    if (unused)
      return json::value{{"name", found->name}, {"deleted", true}};
    const auto restored =
      group_steps::table(node).put(found->id, to_record(*found), 0);
    return restored || actors::is_outdated(restored) ? unused.error()
                                                     : restored.error();
  }
}

std::string delete_device_group::log_text() const { return log_word(group); }

base::result<void> remove_devices_of(actors::node& node,
                                     const std::string& tenant,
                                     const certificate_retirement& retirement) {
  using devices::row_kind;
  using devices::row_prefix;
  auto& shared = node.shared();
  const actors::device_store store{shared};
  const auto groups = shared.devices->catalog.groups(tenant);
  std::vector<std::string> of_groups;
  of_groups.reserve(groups.size());
  for (const auto& group : groups)
    of_groups.push_back(row_prefix(row_kind::group_index, group.id));
  // The second scan finds devices that were written during the first one, or
  // whose group is gone.
  for (const auto& prefixes :
       {of_groups, std::vector<std::string>{row_prefix(row_kind::device)}}) {
    const auto any = group_steps::has_devices(store, tenant);
    if (!any)
      return any.error();
    if (*any && !prefixes.empty())
      if (auto deleted =
            group_steps::delete_scanned(store, prefixes, tenant, retirement);
          !deleted)
        return deleted;
  }
  if (const auto any = group_steps::has_devices(store, tenant); !any || *any)
    return any ? unavailable("devices are still being added to it")
               : any.error();
  std::vector<actors::record_update> removals;
  removals.reserve(groups.size());
  for (const auto& one : groups)
    removals.push_back({one.id, std::nullopt, actors::any_revision});
  return group_steps::table(shared).put_all(std::move(removals));
}

operation_list device_group_operations() {
  return entries_of<create_device_group, change_device_group,
                    list_device_groups, show_device_group, delete_device_group>;
}

} // namespace troupe::admin::ops
