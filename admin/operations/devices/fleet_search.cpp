// Finds devices, groups and jobs by a part of their names.

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/job_store.hpp"
#include "actors/node.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_view.hpp"
#include "admin/operations/devices/fleet_reports.hpp"
#include "base/ascii.hpp"
#include "devices/job_approval.hpp"
#include "devices/row_keys.hpp"
#include "devices/topics.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace fleet_matches {

using std::chrono::steady_clock;

/// How long each of the two scans for devices goes on.
constexpr std::chrono::milliseconds scan_time{400};
constexpr std::size_t names_per_scan = 8'192;

/// Collects the names of devices, without repeats.
struct name_search {
  const actors::device_store& store;
  const search_fleet& request;
  std::vector<std::string> names{};

  /// @param prefixes  ascending.
  /// @returns false if the time has run out.
  base::result<bool> scan(const std::vector<std::string>& prefixes,
                          std::size_t page_size) {
    const auto deadline = steady_clock::now() + scan_time;
    std::string after;
    while (!prefixes.empty() && names.size() < request.limit) {
      if (steady_clock::now() > deadline)
        return false;
      auto page = store.scan_names(
        {actors::next_prefixes(prefixes, after), after, page_size});
      if (!page)
        return page.error();
      for (auto& name : page->rows)
        if (names.size() < request.limit
            && base::contains_ignoring_case(name, request.text)
            && std::find(names.begin(), names.end(), name) == names.end())
          names.push_back(std::move(name));
      if (page->next.empty())
        break;
      after = std::move(page->next);
    }
    return true;
  }
};

/// An index finds the names that begin with the text. Other names need a scan,
/// which covers only a part of a large fleet.
base::result<void> add_devices(actors::shared_state& node,
                               const search_fleet& request,
                               const std::vector<devices::device_group>& groups,
                               json::object& reply) {
  using devices::row_kind;
  reply["devices"] = json::array{};
  reply["devices_complete"] = true;
  if (!devices::is_device_name(request.text))
    return {};
  std::vector<std::string> everything;
  std::vector<std::string> beginnings;
  if (request.tenant.empty()) {
    everything.push_back(devices::row_prefix(row_kind::kind_index));
    beginnings.push_back(devices::row_key(row_kind::device, request.text));
  } else {
    for (const auto& group : groups) {
      everything.push_back(
        devices::row_prefix(row_kind::group_index, group.id));
      beginnings.push_back(everything.back() + request.text);
    }
  }
  const actors::device_store store{node};
  name_search search{store, request};
  if (const auto begun = search.scan(beginnings, request.limit); !begun)
    return begun.error();
  const auto is_complete = search.scan(everything, names_per_scan);
  if (!is_complete)
    return is_complete.error();
  reply["devices_complete"] = *is_complete;
  // The scans of a large tenant can end before the group with this very name.
  auto& names = search.names;
  std::erase(names, request.text);
  names.insert(names.begin(), request.text);
  const auto found = store.find_all(names);
  if (!found)
    return found.error();
  auto& rows = reply["devices"].as_array();
  for (const auto& one : *found)
    if (one && rows.size() < request.limit
        && (request.tenant.empty() || one->settings.tenant == request.tenant))
      rows.emplace_back(device_view(node.devices->catalog, *one));
  return {};
}

/// A text with a slash is looked for in the whole path.
json::array group_rows(const actors::device_catalog& catalog,
                       const search_fleet& request,
                       const std::vector<devices::device_group>& groups) {
  const bool is_path = request.text.find('/') != std::string::npos;
  std::vector<std::pair<std::string, const devices::device_group*>> found;
  for (const auto& group : groups)
    if (base::contains_ignoring_case(
          is_path ? catalog.path_of(group.id) : group.name, request.text))
      found.emplace_back(catalog.path_of(group.id), &group);
  // The shortest names are the closest matches.
  std::sort(found.begin(), found.end(), [](const auto& a, const auto& b) {
    const auto a_size = a.second->name.size();
    const auto b_size = b.second->name.size();
    return a_size != b_size ? a_size < b_size : a.first < b.first;
  });
  json::array rows;
  for (std::size_t i = 0; i < std::min(found.size(), request.limit); ++i) {
    json::object row;
    row["id"] = group_id_view(found[i].second->id);
    row["path"] = found[i].first;
    rows.emplace_back(std::move(row));
  }
  return rows;
}

json::array job_rows(const actors::shared_state& node,
                     const search_fleet& request) {
  json::array rows;
  for (const auto& job : actors::list_jobs(node, request.tenant)) {
    if (rows.size() == request.limit)
      break;
    if (!base::contains_ignoring_case(job.name(), request.text)
        && !base::contains_ignoring_case(job.description, request.text))
      continue;
    json::object row;
    row["id"] = job.name();
    row["namespace"] = job.tenant;
    row["description"] = job.description;
    row["status"] = devices::shown_status(job);
    rows.emplace_back(std::move(row));
  }
  return rows;
}

} // namespace fleet_matches
} // namespace

operation_result search_fleet::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  if (const auto known = require_tenant(node, tenant); !known)
    return known.error();
  const auto& catalog = node.devices->catalog;
  const auto groups = catalog.groups(tenant);
  json::object reply;
  if (const auto added = fleet_matches::add_devices(node, *this, groups, reply);
      !added)
    return added.error();
  reply["groups"] = fleet_matches::group_rows(catalog, *this, groups);
  reply["jobs"] = fleet_matches::job_rows(node, *this);
  return json::value(std::move(reply));
}

} // namespace troupe::admin::ops
