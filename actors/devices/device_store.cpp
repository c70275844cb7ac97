// How `device_store` reads and decodes rows.

#include "actors/devices/device_store.hpp"

#include "actors/devices/device_row_reader.hpp"
#include "actors/devices/device_shared.hpp"
#include "actors/options/access_control.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "devices/execution_policy.hpp"
#include "devices/row_keys.hpp"
#include "devices/timeline_events.hpp"
#include "shard/devices/device_codec.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <algorithm>
#include <ranges>
#include <set>

namespace troupe::actors {

namespace {

base::error damaged_device_row(const shard::record_error& failure) {
  return {base::error_kind::internal,
          std::string{"a device row cannot be read: "} + failure.what()};
}

template <class Row>
base::result<std::optional<Row>>
decode_optional_row(const std::optional<std::string>& value) try {
  std::optional<Row> row;
  if (value)
    row = shard::decode_device_row<Row>(*value);
  return row;
} catch (const shard::record_error& failure) {
  return damaged_device_row(failure);
}

template <class Row>
base::result<std::vector<std::optional<Row>>>
read_device_rows(const device_row_reader& reader,
                 const std::vector<device_row_reader::address>& addresses) {
  const auto values = reader.values(addresses);
  if (!values)
    return values.error();
  std::vector<std::optional<Row>> rows;
  rows.reserve(values->size());
  for (const auto& value : *values) {
    auto row = decode_optional_row<Row>(value);
    if (!row)
      return row.error();
    rows.push_back(std::move(*row));
  }
  return rows;
}

template <class Row>
base::result<device_page<Row>> scan_device_rows(const device_row_reader& reader,
                                                row_scan range) try {
  auto found = reader.scan(std::move(range));
  if (!found)
    return found.error();
  device_page<Row> page{{}, std::move(found->next)};
  page.rows.reserve(found->rows.size());
  for (const auto& row : found->rows)
    page.rows.push_back(shard::decode_device_row<Row>(row.second));
  return page;
} catch (const shard::record_error& failure) {
  return damaged_device_row(failure);
}

/// The address of one row for each device, whose name is the key's first part.
template <class... Parts>
std::vector<device_row_reader::address>
addresses_of(const device_store& store, devices::row_kind kind,
             const std::vector<std::string>& names, const Parts&... parts) {
  std::vector<device_row_reader::address> addresses;
  addresses.reserve(names.size());
  for (const auto& name : names)
    addresses.emplace_back(store.shard_of(name),
                           devices::row_key(kind, name, parts...));
  return addresses;
}

/// The address of one shard's row for each job.
std::vector<device_row_reader::address>
addresses_in(std::uint16_t number, devices::row_kind kind,
             const std::vector<std::string>& jobs) {
  std::vector<device_row_reader::address> addresses;
  addresses.reserve(jobs.size());
  for (const auto& job : jobs)
    addresses.emplace_back(number, devices::row_key(kind, job));
  return addresses;
}

/// By shard and job.
using job_cancellations =
  std::map<std::pair<std::uint16_t, std::string>, devices::job_cancellation>;

/// The executions must be read afterwards, because one that was read as open
/// may have succeeded before its job was canceled.
base::result<job_cancellations>
read_cancellations(const device_row_reader& reader,
                   const std::set<std::uint16_t>& shards,
                   const std::vector<std::string>& jobs) {
  std::vector<device_row_reader::address> addresses;
  addresses.reserve(shards.size() * jobs.size());
  for (const auto number : shards)
    addresses.append_range(
      addresses_in(number, devices::row_kind::job_progress, jobs));
  const auto rows = read_device_rows<devices::job_progress>(reader, addresses);
  if (!rows)
    return rows.error();
  job_cancellations found;
  for (std::size_t i = 0; i < addresses.size(); ++i)
    if (const auto& row = (*rows)[i])
      found[{addresses[i].first, jobs[i % jobs.size()]}] = row->cancellation;
  return found;
}

/// Adds up the counts of all shards by the last part of their keys.
base::result<counts_by_name> sum_device_counts(const device_row_reader& reader,
                                               const std::string& prefix) try {
  // Each shard has a row for nearly every group, so lookups dominate.
  boost::unordered_flat_map<std::string, devices::device_counts> sums;
  const auto done = reader.visit_all(
    prefix, [&sums](const std::string& key, const std::string& value) {
      sums[std::string{devices::last_part(key)}] +=
        shard::decode_device_row<devices::device_counts>(value);
    });
  if (!done)
    return done.error();
  return counts_by_name(sums.begin(), sums.end());
} catch (const shard::record_error& failure) {
  return damaged_device_row(failure);
}

std::string group_counts_prefix(std::string_view kind) {
  return kind.empty()
           ? devices::row_prefix(devices::row_kind::group_counts)
           : devices::row_prefix(devices::row_kind::pair_counts, kind);
}

} // namespace

void find_device(device_shared& node, std::string_view name,
                 std::function<void(device_lookup)> done) {
  const auto number = shard::shard_of(name, node.shard_count());
  device_values_query query;
  query.keys.push_back(devices::row_key(devices::row_kind::device, name));
  query_options options;
  if (node.options.access)
    options.timeout = node.options.access->authentication_timeout;
  ask_shard(
    node, number, std::move(query), options,
    [&node, number, tell = std::move(done)](const shard_answer_ptr& answer) {
      const auto* found = std::get_if<device_values>(answer.get());
      if (found != nullptr && found->values.size() == 1)
        tell(decode_optional_row<devices::device>(found->values.front()));
      else
        tell(shard_queries{node}.error_of(number, answer.get()));
    });
}

std::size_t device_store::shard_count() const noexcept {
  return node_.shard_count();
}

std::uint16_t device_store::shard_of(std::string_view name) const noexcept {
  return shard::shard_of(name, shard_count());
}

// ---- rows by key -----------------------------------------------------------

device_lookup device_store::find(std::string_view name) const {
  auto found = find_all({std::string{name}});
  if (!found)
    return found.error();
  return std::move(found->front());
}

base::result<std::vector<std::optional<devices::device>>>
device_store::find_all(const std::vector<std::string>& names) const {
  return read_device_rows<devices::device>(
    {node_, options_}, addresses_of(*this, devices::row_kind::device, names));
}

base::result<std::vector<std::optional<devices::shadow>>>
device_store::find_shadows(const std::vector<std::string>& names,
                           std::string_view shadow) const {
  return read_device_rows<devices::shadow>(
    {node_, options_},
    addresses_of(*this, devices::row_kind::shadow, names, shadow));
}

base::result<std::vector<std::optional<devices::execution>>>
device_store::find_executions(const std::vector<std::string>& names,
                              std::string_view job) const {
  const auto addresses =
    addresses_of(*this, devices::row_kind::execution, names, job);
  auto canceled = read_cancellations(
    {node_, options_}, {std::from_range, addresses | std::views::keys},
    {std::string{job}});
  if (!canceled)
    return canceled.error();
  auto rows =
    read_device_rows<devices::execution>({node_, options_}, addresses);
  for (std::size_t i = 0; rows && i < rows->size(); ++i)
    if (auto& row = (*rows)[i])
      devices::derive_status(*row, (*canceled)[{addresses[i].first, row->job}]);
  return rows;
}

base::result<std::vector<std::optional<devices::roster_entry>>>
device_store::find_in_roster(const std::vector<std::string>& names,
                             std::string_view job,
                             std::string_view roster) const {
  std::vector<device_row_reader::address> addresses;
  addresses.reserve(names.size());
  for (const auto& name : names)
    addresses.emplace_back(
      shard_of(name),
      devices::row_key(devices::row_kind::roster_entry, job, roster, name));
  return read_device_rows<devices::roster_entry>({node_, options_}, addresses);
}

base::result<std::vector<std::pair<devices::execution, devices::job_plan>>>
device_store::find_open_executions(const devices::device& of) const {
  const auto number = shard_of(of.name);
  auto canceled = read_cancellations({node_, options_}, {number}, of.open_jobs);
  if (!canceled)
    return canceled.error();
  std::vector<device_row_reader::address> addresses;
  addresses.reserve(of.open_jobs.size());
  for (const auto& job : of.open_jobs)
    addresses.emplace_back(
      number, devices::row_key(devices::row_kind::execution, of.name, job));
  auto executions =
    read_device_rows<devices::execution>({node_, options_}, addresses);
  if (!executions)
    return executions.error();
  auto plans = read_device_rows<devices::job_plan>(
    {node_, options_},
    addresses_in(number, devices::row_kind::job_plan, of.open_jobs));
  if (!plans)
    return plans.error();
  std::vector<std::pair<devices::execution, devices::job_plan>> found;
  for (std::size_t i = 0; i < addresses.size(); ++i)
    if ((*executions)[i] && (*plans)[i])
      found.emplace_back(std::move(*(*executions)[i]), std::move(*(*plans)[i]));
  for (auto& [execution, plan] : found)
    devices::derive_status(execution, (*canceled)[{number, plan.id}]);
  return found;
}

base::result<std::vector<std::optional<devices::job_progress>>>
device_store::find_progress(std::uint16_t shard,
                            const std::vector<std::string>& jobs) const {
  return read_device_rows<devices::job_progress>(
    {node_, options_},
    addresses_in(shard, devices::row_kind::job_progress, jobs));
}

base::result<std::optional<std::string>>
device_store::find_file_part(std::uint16_t shard, std::string_view file,
                             std::uint32_t index) const {
  std::vector<device_row_reader::address> addresses;
  addresses.emplace_back(shard, devices::file_part_key(file, index));
  auto found = read_device_rows<shard::file_part>({node_, options_}, addresses);
  if (!found)
    return found.error();
  std::optional<std::string> bytes;
  if (auto& part = found->front())
    bytes = std::move(part->bytes);
  return bytes;
}

// ---- ranges ----------------------------------------------------------------

base::result<device_page<std::string>>
device_store::scan_names(row_scan range) const {
  auto found = device_row_reader{node_, options_}.scan(std::move(range));
  if (!found)
    return found.error();
  device_page<std::string> page{{}, std::move(found->next)};
  page.rows.reserve(found->rows.size());
  for (const auto& row : found->rows)
    page.rows.emplace_back(devices::last_part(row.first));
  return page;
}

base::result<device_page<devices::device>>
device_store::scan_devices(row_scan range) const try {
  auto found = device_row_reader{node_, options_}.scan(std::move(range));
  if (!found)
    return found.error();
  device_page<devices::device> page{{}, std::move(found->next)};
  std::vector<std::string> indexed;
  for (const auto& row : found->rows)
    if (row.first.starts_with(static_cast<char>(devices::row_kind::device)))
      page.rows.push_back(
        shard::decode_device_row<devices::device>(row.second));
    else
      indexed.emplace_back(devices::last_part(row.first));
  auto joined = find_all(indexed);
  if (!joined)
    return joined.error();
  for (auto& device : *joined)
    if (device)
      page.rows.push_back(std::move(*device));
  return page;
} catch (const shard::record_error& failure) {
  return damaged_device_row(failure);
}

base::result<device_page<devices::roster_entry>>
device_store::scan_rosters(row_scan range) const {
  return scan_device_rows<devices::roster_entry>({node_, options_},
                                                 std::move(range));
}

base::result<device_page<devices::execution>>
device_store::scan_executions(const devices::device& of, std::string after,
                              std::size_t limit) const {
  const auto number = shard_of(of.name);
  auto canceled = read_cancellations({node_, options_}, {number}, of.open_jobs);
  if (!canceled)
    return canceled.error();
  auto page = scan_device_rows<devices::execution>(
    {node_, options_},
    {{devices::row_prefix(devices::row_kind::execution, of.name)},
     std::move(after),
     limit,
     number});
  if (!page)
    return page;
  std::erase_if(page->rows,
                [&of](const auto& one) { return one.device_id != of.id; });
  for (auto& one : page->rows)
    devices::derive_status(one, (*canceled)[{number, one.job}]);
  return page;
}

base::result<std::vector<devices::timeline_event>>
device_store::read_timeline(const devices::device& of) const {
  const auto& name = of.name;
  const auto open = find_open_executions(of);
  if (!open)
    return open.error();
  std::vector<devices::timeline_event> events;
  row_scan range{
    .prefixes = {devices::row_prefix(devices::row_kind::timeline, name)},
    .shard = shard_of(name)};
  do {
    auto found =
      scan_device_rows<devices::timeline_event>({node_, options_}, range);
    if (!found)
      return found.error();
    events.append_range(found->rows | std::views::as_rvalue);
    range.after = std::move(found->next);
  } while (!range.after.empty());
  for (const auto& one : *open)
    devices::add_derived_event(events, one.first);
  return events;
}

// ---- counts ----------------------------------------------------------------

base::result<counts_by_name>
device_store::count_groups(std::string_view kind) const {
  return sum_device_counts({node_, options_}, group_counts_prefix(kind));
}

base::result<counts_by_name>
device_store::count_groups(std::string_view kind,
                           const std::vector<std::string>& groups) const {
  const std::set<std::string> wanted(groups.begin(), groups.end());
  // A scan reads a row several times faster than a lookup does.
  if (wanted.size() > 2 * page_limits::rows) {
    auto all = count_groups(kind);
    if (all)
      std::erase_if(*all, [&wanted](const auto& one) {
        return !wanted.contains(one.first);
      });
    return all;
  }
  const auto prefix = group_counts_prefix(kind);
  std::vector<device_row_reader::address> addresses;
  addresses.reserve(wanted.size() * shard_count());
  for (const auto& group : wanted)
    for (std::size_t i = 0; i < shard_count(); ++i)
      addresses.emplace_back(static_cast<std::uint16_t>(i), prefix + group);
  const auto found =
    read_device_rows<devices::device_counts>({node_, options_}, addresses);
  if (!found)
    return found.error();
  counts_by_name sums;
  for (std::size_t i = 0; i < addresses.size(); ++i)
    if (const auto& counts = (*found)[i])
      sums[addresses[i].second.substr(prefix.size())] += *counts;
  return sums;
}

base::result<counts_by_name>
device_store::count_kinds(std::string_view tenant) const {
  constexpr auto kind = devices::row_kind::kind_counts;
  return sum_device_counts({node_, options_},
                           tenant.empty() ? devices::row_prefix(kind)
                                          : devices::row_prefix(kind, tenant));
}

std::vector<base::result<device_status>> device_store::status() const {
  return shard_queries{node_, options_}.ask_all(device_status_query{});
}

std::vector<base::result<std::optional<devices::job_progress>>>
device_store::progress(std::string_view job) const {
  std::vector<base::result<std::optional<devices::job_progress>>> results;
  device_values_query query;
  query.keys.push_back(devices::row_key(devices::row_kind::job_progress, job));
  results.reserve(shard_count());
  for (const auto& answer : shard_queries{node_, options_}.ask_all(query))
    if (answer)
      results.push_back(
        decode_optional_row<devices::job_progress>(answer->values.at(0)));
    else
      results.emplace_back(answer.error());
  return results;
}

} // namespace troupe::actors
