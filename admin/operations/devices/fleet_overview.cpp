// Reads the counts and the few devices that the summary of a fleet needs.

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_view.hpp"
#include "admin/operations/devices/fleet_reports.hpp"
#include "admin/operations/node_services.hpp"
#include "base/wall_time.hpp"
#include "devices/fleet_summary.hpp"
#include "devices/row_keys.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace fleet_rows {

constexpr std::size_t branches_max = 50;
constexpr std::size_t examples_max = 8;
/// The devices that are read for one list of examples.
constexpr std::size_t devices_max = 1'000;

using group_span = std::span<const devices::counted_group>;

group_span first(group_span groups, std::size_t count) {
  return groups.first(std::min(groups.size(), count));
}

/// Reads the devices of as many of the groups as `devices_max` allows, and a
/// part of the first group if that alone has more.
base::result<std::vector<devices::device>>
read_members(const actors::device_store& store, group_span groups,
             const std::string& tenant) {
  actors::row_scan range;
  std::uint64_t expected = 0;
  for (const auto& group : groups) {
    if (expected != 0 && expected + group.counts.total > devices_max)
      continue;
    expected += group.counts.total;
    range.prefixes.push_back(
      devices::row_prefix(devices::row_kind::group_index, group.id));
  }
  std::vector<devices::device> members;
  do {
    range.limit = devices_max - members.size();
    auto page = store.scan_devices(range);
    if (!page)
      return page.error();
    std::move(page->rows.begin(), page->rows.end(),
              std::back_inserter(members));
    range.after = std::move(page->next);
  } while (!range.after.empty() && members.size() < devices_max);
  // A device may have moved since its index was read.
  std::erase_if(members, [&tenant](const devices::device& one) {
    return !tenant.empty() && one.settings.tenant != tenant;
  });
  return members;
}

json::object group_row(const actors::device_catalog& catalog,
                       const devices::counted_group& group) {
  json::object row;
  row["id"] = group_id_view(group.id);
  row["name"] = group.name;
  row["path"] = catalog.path_of(group.id);
  row["counts"] = device_counts_view(group.counts);
  return row;
}

json::array branches(const actors::device_catalog& catalog, group_span groups) {
  json::array rows;
  for (const auto& group : groups) {
    auto row = group_row(catalog, group);
    row["dark_outlets"] = group.dark_outlets;
    rows.emplace_back(std::move(row));
  }
  return rows;
}

json::array outages(const actors::device_catalog& catalog, group_span groups,
                    const std::vector<devices::device>& members) {
  json::array rows;
  for (const auto& group : groups) {
    auto row = group_row(catalog, group);
    if (const auto found = devices::outage_of(group.id, members);
        found.since_ms != 0) {
      row["since"] = base::print_time(found.since_ms);
      row["together"] = found.together;
    }
    rows.emplace_back(std::move(row));
  }
  return rows;
}

json::array missing(const actors::device_catalog& catalog,
                    std::vector<devices::device> members) {
  std::erase_if(
    members, [](const devices::device& one) { return !one.presence.missing; });
  std::stable_sort(
    members.begin(), members.end(), [](const auto& a, const auto& b) {
      return a.presence.disconnected_at_ms > b.presence.disconnected_at_ms;
    });
  json::array rows;
  for (std::size_t i = 0; i < std::min(members.size(), examples_max); ++i)
    rows.emplace_back(device_view(catalog, members[i]));
  return rows;
}

} // namespace fleet_rows
} // namespace

operation_result show_fleet::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  if (const auto known = require_tenant(node, tenant); !known)
    return known.error();
  const actors::device_store store{node};
  const auto reading = context.services.group_counts.get(
    [&store] { return store.count_groups({}); });
  const auto& direct = *reading;
  if (!direct)
    return direct.error();
  const auto& catalog = node.devices->catalog;
  const auto summary =
    devices::summarize_fleet(catalog.groups(tenant), *direct, tenant.empty());

  const auto dark =
    fleet_rows::first(summary.dark_outlets, fleet_rows::examples_max);
  const auto in_dark = fleet_rows::read_members(store, dark, tenant);
  if (!in_dark)
    return in_dark.error();
  auto others = fleet_rows::read_members(
    store, fleet_rows::first(summary.with_missing, fleet_rows::examples_max),
    tenant);
  if (!others)
    return others.error();

  json::object reply;
  reply["counts"] = device_counts_view(summary.counts);
  reply["branch_count"] = summary.branches.size();
  reply["branches"] = fleet_rows::branches(
    catalog, fleet_rows::first(summary.branches, fleet_rows::branches_max));
  reply["dark_outlet_count"] = summary.dark_outlets.size();
  reply["dark_outlets"] = fleet_rows::outages(catalog, dark, *in_dark);
  reply["missing"] = fleet_rows::missing(catalog, std::move(*others));
  return json::value(std::move(reply));
}

} // namespace troupe::admin::ops
