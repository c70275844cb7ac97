#include "actors/devices/job_queuer.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/routing/shared_state.hpp"

#include <limits>

namespace troupe::actors {

job_queuer::job_queuer(shared_state& node, const device_store& store)
  : node_(node),
    store_(store),
    rate_(base::token_rate{}, node.options.world.now()) {}

void job_queuer::queue(const devices::job& subject,
                       const std::vector<job_in_shard>& shards,
                       job_step& step) {
  const devices::subtree_lookup subtree_of = [this](const std::string& id) {
    return node_.devices->catalog.subtree(id);
  };
  const auto tree_revision = node_.devices->catalog.read_groups(
    [](const devices::group_tree& tree) { return tree.revision(); });
  std::size_t finished_shards = 0;
  std::vector<shard_change> changes;
  std::vector<bool> moves_cursor;
  for (const auto& [shard, progress] : shards) {
    const auto cursor = devices::job_cursor::parse(progress.cursor);
    const auto allowed = allowance(subject);
    finished_shards += cursor.stage > subject.stage ? 1 : 0;
    if (cursor.stage > subject.stage
        || (allowed == 0 && waiting_.contains(shard)))
      continue;
    const auto& selection =
      selections_.find(subject, cursor.stage, tree_revision, subtree_of);
    auto found = read_candidates(subject, shard, cursor, selection, step);
    if (!step.check(found))
      continue;
    // The cursor stays before a page until all its candidates are queued.
    const bool takes_all = found->names.size() <= allowed;
    if (takes_all) {
      waiting_.erase(shard);
    } else {
      waiting_.insert(shard);
      found->names.resize(allowed);
      if (allowed == 0)
        continue;
    }
    rate_.charge(found->names.size(), node_.options.world.now());
    moves_cursor.push_back(takes_all);
    changes.emplace_back(
      shard, devices::change{devices::queue_executions{
               .job = subject.id,
               .stage = cursor.stage,
               .expected_cursor = progress.cursor,
               .next_cursor = takes_all ? found->next.text() : progress.cursor,
               .names = std::move(found->names)}});
  }
  if (finished_shards == shards.size())
    selections_.clear();
  if (changes.empty())
    return;
  const auto replies = store_.apply_all(std::move(changes));
  for (std::size_t i = 0; i < replies.size(); ++i)
    if (step.is_applied(replies[i]) && moves_cursor[i])
      step.has_more = true;
}

base::result<job_queuer::candidates>
job_queuer::read_candidates(const devices::job& subject, std::uint16_t shard,
                            const devices::job_cursor& cursor,
                            const devices::stage_selection& selection,
                            job_step& step) const {
  const auto read = [&](std::size_t limit) {
    return cursor.listed < subject.target.names.size()
             ? read_listed(subject, shard, cursor, selection, limit)
             : read_indexed(shard, cursor, selection, limit);
  };
  auto found = read(step.batch_size);
  if (found)
    if (const auto fitting = step.fit(found->open_jobs);
        fitting < found->names.size())
      found = read(fitting);
  if (!found || found->names.empty())
    return found;
  // The shard would skip these devices too, but they must not use up the rate.
  const auto existing = store_.find_executions(found->names, subject.id);
  if (!existing)
    return existing.error();
  auto names = std::exchange(found->names, {});
  for (std::size_t i = 0; i < names.size(); ++i)
    if (!(*existing)[i])
      found->names.push_back(std::move(names[i]));
  return found;
}

base::result<job_queuer::candidates>
job_queuer::read_listed(const devices::job& subject, std::uint16_t shard,
                        const devices::job_cursor& cursor,
                        const devices::stage_selection& selection,
                        std::size_t limit) const {
  const auto& listed = subject.target.names;
  candidates found{.next = cursor};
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

base::result<job_queuer::candidates>
job_queuer::read_indexed(std::uint16_t shard, const devices::job_cursor& cursor,
                         const devices::stage_selection& selection,
                         std::size_t limit) const {
  candidates found{.next = cursor.next_stage()};
  if (selection.prefixes().empty())
    return found;
  const auto page = store_.scan_devices(
    {.prefixes = next_prefixes(selection.prefixes(), cursor.after),
     .after = cursor.after,
     .limit = limit,
     .shard = shard});
  if (!page)
    return page.error();
  if (!page->next.empty())
    found.next = {cursor.stage, cursor.listed, page->next};
  for (const auto& row : page->rows)
    if (selection.includes(row, false))
      found.add(row);
  return found;
}

std::size_t job_queuer::allowance(const devices::job& subject) {
  // The burst is two seconds' worth, because steps are a second apart or more.
  const auto now = node_.options.world.now();
  rate_.set_rate({.tokens = subject.per_minute,
                  .per = std::chrono::minutes{1},
                  .burst = subject.per_minute / 30 + std::uint64_t{1}},
                 now);
  if (subject.per_minute == 0)
    return std::numeric_limits<std::size_t>::max();
  return static_cast<std::size_t>(std::max<std::int64_t>(rate_.tokens(now), 0));
}

} // namespace troupe::actors
