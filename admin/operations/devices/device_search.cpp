#include "admin/operations/devices/device_search.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/devices/device_columns.hpp"
#include "admin/operations/devices/device_condition.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "devices/events.hpp"
#include "devices/row_keys.hpp"
#include "devices/topics.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::admin {

namespace {

/// A search goes on for this long. Other nodes wait 1.8 s for an operation.
constexpr std::chrono::milliseconds search_time{800};
/// The condition may take this long for the devices of one scan.
constexpr std::chrono::seconds condition_time_max{10};
// The devices in one scan. A search begins small, because most pages fill soon.
constexpr std::size_t first_scan_size = 512;
constexpr std::size_t scan_size_max = 4'096;

bool has_status(const devices::device_presence& presence,
                std::string_view status) {
  return status == "missing" ? presence.missing
                             : status == devices::name_of(presence.status);
}

} // namespace

base::result<device_search> device_search::open(actors::shared_state& node,
                                                const device_filter& filter) {
  ops::refresh_catalog(node);
  if (const auto known = ops::require_tenant(node, filter.tenant); !known)
    return known.error();
  const auto& status = filter.status;
  if (!status.empty() && status != "never" && status != "online"
      && status != "offline" && status != "missing")
    return ops::invalid("the status has to be never, online, offline or "
                        "missing, not "
                        + devices::quoted_value(status));
  device_search search{node, filter};
  if (filter.where.find_first_not_of(" \t\r\n") != std::string::npos) {
    auto parsed = parse_device_condition(filter.where);
    if (!parsed)
      return parsed.error();
    if (const auto known = check_searched_objects(node, *parsed, filter.tenant);
        !known)
      return known.error();
    // This refuses a forbidden column even if no device reaches the condition.
    device_condition trial{*parsed, node.devices->catalog, filter.sees_shadows};
    if (const auto valid = trial.matches({}, nullptr); !valid)
      return valid.error();
    search.condition_ = std::move(*parsed);
  }
  if (const auto chosen = search.choose_index(); !chosen)
    return chosen.error();
  return search;
}

base::result<void> device_search::choose_index() {
  using devices::row_kind;
  const auto& catalog = node_.devices->catalog;
  if (!filter_.kind.empty())
    if (const auto kind = ops::require_kind(node_, filter_.kind); !kind)
      return kind.error();
  is_index_exact_ = filter_.status.empty() && !filter_.enabled && !condition_;
  if (!filter_.group.empty()) {
    const auto group = ops::require_group(node_, filter_.group, filter_.tenant);
    if (!group)
      return group.error();
    for (const auto& id : catalog.subtree(group->id))
      prefixes_.push_back(devices::row_prefix(row_kind::group_index, id));
    is_index_exact_ = is_index_exact_ && filter_.kind.empty();
  } else if (!filter_.tenant.empty()) {
    // A cursor is a key of the index, so it must not be another tenant's.
    for (const auto& group : catalog.groups(filter_.tenant))
      prefixes_.push_back(devices::row_prefix(row_kind::group_index, group.id));
    is_index_exact_ = is_index_exact_ && filter_.kind.empty();
  } else if (!filter_.kind.empty()) {
    prefixes_.push_back(
      devices::row_prefix(row_kind::kind_index, filter_.kind));
  } else {
    prefixes_.push_back(devices::row_prefix(row_kind::device));
  }
  if (!filter_.name.empty() && !devices::is_device_name(filter_.name))
    prefixes_.clear();
  for (auto& prefix : prefixes_) // The name is the last part of all these keys.
    prefix += filter_.name;
  return {};
}

bool device_search::matches_fields(const devices::device& subject) const {
  const auto& settings = subject.settings;
  return (filter_.tenant.empty() || settings.tenant == filter_.tenant)
         && (filter_.kind.empty() || settings.kind == filter_.kind)
         && (!filter_.enabled || settings.enabled == *filter_.enabled)
         && (filter_.status.empty()
             || has_status(subject.presence, filter_.status));
}

base::result<std::vector<std::size_t>> device_search::matches_in(
  const std::vector<devices::device>& candidates) const {
  std::vector<std::size_t> positions;
  for (std::size_t i = 0; i < candidates.size(); ++i)
    if (matches_fields(candidates[i]))
      positions.push_back(i);
  if (!condition_ || positions.empty())
    return positions;
  std::vector<std::optional<devices::shadow>> shadows(positions.size());
  if (filter_.sees_shadows && may_read_shadow(filter_.where)) {
    std::vector<std::string> names;
    names.reserve(positions.size());
    for (const auto i : positions)
      names.push_back(candidates[i].name);
    auto found = actors::device_store{node_}.find_shadows(names, {});
    if (!found)
      return found.error();
    shadows = std::move(*found);
  }
  device_condition condition{*condition_, node_.devices->catalog,
                             filter_.sees_shadows};
  const auto deadline = std::chrono::steady_clock::now() + condition_time_max;
  std::vector<std::size_t> matching;
  for (std::size_t i = 0; i < positions.size(); ++i) {
    const auto is_match = condition.matches(
      candidates[positions[i]], shadows[i] ? &*shadows[i] : nullptr);
    if (!is_match)
      return is_match.error();
    if (*is_match)
      matching.push_back(positions[i]);
    if (std::chrono::steady_clock::now() > deadline)
      return ops::invalid("where: the condition takes too long; simplify it");
  }
  return matching;
}

base::result<device_search::page> device_search::next(std::string after,
                                                      std::size_t limit) const {
  if (prefixes_.empty() || limit == 0)
    return page{};
  const actors::device_store store{node_};
  const auto deadline = std::chrono::steady_clock::now() + search_time;
  page found{.next = std::move(after)};
  auto scan_size = std::min(
    is_index_exact_ ? limit : std::max(limit, first_scan_size), scan_size_max);
  for (;;) {
    auto scanned = store.scan_devices(
      {.prefixes = actors::next_prefixes(prefixes_, found.next),
       .after = found.next,
       .limit = scan_size});
    if (!scanned)
      return scanned.error();
    const auto positions = matches_in(scanned->rows);
    if (!positions)
      return positions.error();
    // Only the end of a scan has a cursor, so one with too many matches is
    // repeated up to the last match that fits.
    if (const auto room = limit - found.rows.size(); positions->size() > room) {
      scan_size = std::min((*positions)[room - 1] + 1, scan_size - 1);
      continue;
    }
    for (const auto i : *positions)
      found.rows.push_back(std::move(scanned->rows[i]));
    found.next = std::move(scanned->next);
    if (found.next.empty() || found.rows.size() == limit
        || std::chrono::steady_clock::now() > deadline)
      return found;
    scan_size =
      std::min(is_index_exact_ ? limit - found.rows.size() : 2 * scan_size,
               scan_size_max);
  }
}

} // namespace troupe::admin
