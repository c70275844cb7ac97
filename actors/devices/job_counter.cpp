#include "actors/devices/job_counter.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_shared.hpp"
#include "base/secrets.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::actors {

namespace {

devices::job with_one_stage(devices::job subject) {
  subject.stages.assign(1, devices::job_stage{});
  subject.stage = 0;
  return subject;
}

base::result<std::uint64_t> count_indexed(const device_catalog& catalog,
                                          const device_store& store,
                                          const devices::job& subject) {
  const auto& target = subject.target;
  std::uint64_t enabled = 0;
  if (target.group.empty() && target.kind.empty())
    return enabled;
  const auto counts =
    target.group.empty()
      ? store.count_kinds(subject.tenant)
      : store.count_groups(target.kind, catalog.subtree(target.group));
  if (!counts)
    return counts.error();
  for (const auto& entry : *counts)
    if (!target.group.empty() || entry.first == target.kind)
      enabled += entry.second.total - entry.second.disabled;
  return enabled;
}

} // namespace

base::result<std::uint64_t> count_target(device_shared& node,
                                         const device_store& store,
                                         const devices::job& subject) {
  const auto& catalog = node.devices->catalog;
  auto count = count_indexed(catalog, store, subject);
  if (!count || subject.target.names.empty())
    return count;
  const auto rows = store.find_all(subject.target.names);
  if (!rows)
    return rows.error();
  const auto whole = with_one_stage(subject);
  const devices::stage_selection selection{
    whole, 0,
    [&catalog](const std::string& id) { return catalog.subtree(id); }};
  const bool has_index = !selection.prefixes().empty();
  for (const auto& row : *rows)
    if (row && selection.includes(*row, true)
        && !(has_index && selection.includes(*row, false)))
      ++*count;
  return count;
}

job_counter::job_counter(device_shared& node, const device_store& store,
                         const devices::job& subject)
  : store_(store),
    stages_(subject,
            [&node](const std::string& id) {
              return node.devices->catalog.subtree(id);
            }),
    job_(with_one_stage(subject)),
    reader_(node, store),
    cursors_(store.shard_count()) {
  count_.stage_sizes.resize(subject.stages.size());
  // With a name of its own, the roster gets no entry from a former leader.
  count_.roster = base::to_hex(base::random_bytes(8));
}

base::result<bool> job_counter::advance() {
  if (unwritten_.empty())
    for (std::size_t i = 0; i < cursors_.size(); ++i)
      if (const auto read = read_page(static_cast<std::uint16_t>(i)); !read)
        return read.error();
  if (const auto written = write_roster(store_, job_.id, unwritten_); !written)
    return written.error();
  unwritten_.clear();
  return std::all_of(
    cursors_.begin(), cursors_.end(),
    [](const devices::job_cursor& cursor) { return cursor.stage != 0; });
}

base::result<void> job_counter::read_page(std::uint16_t shard) {
  auto& cursor = cursors_[shard];
  if (cursor.stage != 0)
    return {};
  const auto found =
    reader_.read(job_, shard, cursor, devices::change_items_max);
  if (!found)
    return found.error();
  const auto& listed = job_.target.names;
  const bool is_from_index = cursor.listed == listed.size();
  std::vector<std::string> names;
  std::map<std::string, std::uint16_t> staged;
  for (std::size_t i = 0; i < found->names.size(); ++i) {
    const auto& name = found->names[i];
    if (is_from_index && std::binary_search(listed.begin(), listed.end(), name))
      continue;
    names.push_back(name);
    if (const auto stage = stages_.find(name, found->groups[i]))
      staged.emplace(name, *stage);
  }
  if (auto dropped = reader_.drop_queued(job_, names); !dropped)
    return dropped;
  if (!job_.approval.roster.empty()) {
    roster_entries unqueued;
    for (const auto& name : names)
      if (const auto entry = staged.find(name); entry != staged.end())
        unqueued.push_back(
          {devices::additions_to(count_.roster), name, entry->second});
    const auto added = find_unapproved(store_, job_, unqueued);
    if (!added)
      return added.error();
    count_.added += added->size();
    unwritten_.insert(unwritten_.end(), added->begin(), added->end());
  }
  for (const auto& entry : staged) {
    unwritten_.push_back({count_.roster, entry.first, entry.second});
    ++count_.stage_sizes[entry.second];
  }
  count_.devices += names.size();
  cursor = found->next;
  return {};
}

} // namespace troupe::actors
