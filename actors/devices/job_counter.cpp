#include "actors/devices/job_counter.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/routing/shared_state.hpp"

#include <algorithm>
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

base::result<std::uint64_t> count_target(shared_state& node,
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

job_counter::job_counter(shared_state& node, const device_store& store,
                         devices::job subject)
  : job_(with_one_stage(std::move(subject))),
    reader_(node, store),
    cursors_(store.shard_count()) {}

base::result<bool> job_counter::advance() {
  const auto& listed = job_.target.names;
  bool is_complete = true;
  for (std::size_t shard = 0; shard < cursors_.size(); ++shard) {
    auto& cursor = cursors_[shard];
    if (cursor.stage != 0)
      continue;
    auto found = reader_.read(job_, static_cast<std::uint16_t>(shard), cursor,
                              devices::change_items_max);
    if (!found)
      return found.error();
    if (cursor.listed == listed.size()) // The page is from the index.
      std::erase_if(found->names, [&listed](const std::string& name) {
        return std::binary_search(listed.begin(), listed.end(), name);
      });
    if (const auto dropped = reader_.drop_queued(job_, found->names); !dropped)
      return dropped.error();
    count_ += found->names.size();
    cursor = found->next;
    is_complete = is_complete && cursor.stage != 0;
  }
  return is_complete;
}

} // namespace troupe::actors
