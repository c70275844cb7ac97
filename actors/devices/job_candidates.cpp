#include "actors/devices/job_candidates.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_shared.hpp"

#include <utility>

namespace troupe::actors {

base::result<job_candidates>
candidate_reader::read(const devices::job& subject, std::uint16_t shard,
                       const devices::job_cursor& cursor, std::size_t limit) {
  const auto& catalog = node_.devices->catalog;
  const devices::subtree_lookup subtree_of = [&](const std::string& id) {
    if (!id.empty())
      return catalog.subtree(id);
    std::vector<std::string> ids;
    for (auto& group : catalog.groups(subject.tenant))
      ids.push_back(std::move(group.id));
    return ids;
  };
  const auto tree_revision = catalog.read_groups(
    [](const devices::group_tree& tree) { return tree.revision(); });
  const auto& selection =
    selections_.find(subject, cursor.stage, tree_revision, subtree_of);
  return cursor.listed < subject.target.names.size()
           ? read_listed(subject, shard, cursor, selection, limit)
           : read_indexed(subject, shard, cursor, selection, limit);
}

base::result<void>
candidate_reader::drop_queued(const devices::job& subject,
                              std::vector<std::string>& names) const {
  if (names.empty())
    return {};
  const auto existing = store_.find_executions(names, subject.id);
  if (!existing)
    return existing.error();
  auto all = std::exchange(names, {});
  for (std::size_t i = 0; i < all.size(); ++i)
    if (!(*existing)[i])
      names.push_back(std::move(all[i]));
  return {};
}

base::result<job_candidates>
candidate_reader::read_listed(const devices::job& subject, std::uint16_t shard,
                              const devices::job_cursor& cursor,
                              const devices::stage_selection& selection,
                              std::size_t limit) const {
  const auto& listed = subject.target.names;
  job_candidates found{.next = cursor};
  auto& position = found.next.listed;
  std::vector<std::string> names;
  for (; position < listed.size() && names.size() < limit; ++position)
    if (store_.shard_of(listed[position]) == shard)
      names.push_back(listed[position]);
  if (position == listed.size() && selection.prefixes().empty())
    found.next = cursor.next_stage();
  if (names.empty())
    return found;
  const auto rows = store_.find_all(names);
  if (!rows)
    return rows.error();
  for (const auto& row : *rows)
    if (row && selection.includes(*row, true))
      found.add(*row);
  return found;
}

base::result<job_candidates>
candidate_reader::read_indexed(const devices::job& subject, std::uint16_t shard,
                               const devices::job_cursor& cursor,
                               const devices::stage_selection& selection,
                               std::size_t limit) const {
  job_candidates found{.next = cursor.next_stage()};
  if (selection.prefixes().empty())
    return found;
  auto page = store_.scan_devices(
    {.prefixes = next_prefixes(selection.prefixes(), cursor.after),
     .after = cursor.after,
     .limit = limit,
     .shard = shard});
  if (!page)
    return page.error();
  if (!page->next.empty())
    found.next = {cursor.stage, cursor.listed, page->next};
  auto& rows = page->rows;
  std::erase_if(rows, [&selection](const devices::device& row) {
    return !selection.includes(row, false);
  });
  if (!subject.target.where.empty() && !rows.empty()) {
    const auto keep_matching = node_.devices->condition_filter.load();
    if (keep_matching == nullptr)
      return base::error{base::error_kind::unavailable,
                         "this node has not finished its start"};
    if (const auto kept = keep_matching(node_, subject.target.where, rows);
        !kept)
      return kept.error();
  }
  for (const auto& row : rows)
    found.add(row);
  return found;
}

} // namespace troupe::actors
