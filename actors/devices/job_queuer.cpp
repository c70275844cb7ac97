#include "actors/devices/job_queuer.hpp"

#include "actors/routing/shared_state.hpp"

#include <limits>

namespace troupe::actors {

job_queuer::job_queuer(shared_state& node, const device_store& store)
  : node_(node),
    store_(store),
    reader_(node, store),
    rate_(base::token_rate{}, node.options.world.now()) {}

job_queuer::obstacles job_queuer::queue(const devices::job& subject,
                                        const std::vector<job_in_shard>& shards,
                                        std::uint64_t room, job_step& step) {
  obstacles met;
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
    auto found = read_candidates(subject, shard, cursor, step);
    if (!step.check(found)
        || !check_roster(subject, cursor.stage, found->names, met, step))
      continue;
    met.lacks_room = found->names.size() > room;
    if (met.lacks_room)
      break;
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
    room -= found->names.size();
    rate_.charge(found->names.size(), node_.options.world.now());
    moves_cursor.push_back(takes_all);
    changes.emplace_back(
      shard, devices::change{devices::queue_executions{
               .job = subject.id,
               .stage = cursor.stage,
               .expected_cursor = progress.cursor,
               .next_cursor = takes_all ? found->next.text() : progress.cursor,
               .names = std::move(found->names),
               .sets_desired = subject.sets_desired}});
  }
  if (finished_shards == shards.size())
    reader_.clear();
  if (changes.empty())
    return met;
  const auto replies = store_.apply_all(std::move(changes));
  for (std::size_t i = 0; i < replies.size(); ++i)
    if (step.is_applied(replies[i]) && moves_cursor[i])
      step.has_more = true;
  return met;
}

bool job_queuer::check_roster(const devices::job& subject, std::uint16_t stage,
                              std::vector<std::string>& names, obstacles& met,
                              job_step& step) const {
  const auto& approval = subject.approval;
  if (approval.roster.empty())
    return true;
  roster_entries wanted;
  wanted.reserve(names.size());
  for (const auto& name : names)
    wanted.push_back({approval.roster, name, stage});
  const auto unapproved = find_unapproved(store_, subject, wanted);
  if (!step.check(unapproved))
    return false;
  if (approval.leaves_out_others) {
    for (const auto& entry : *unapproved)
      std::erase(names, entry.device);
    return true;
  }
  met.unapproved.insert(met.unapproved.end(), unapproved->begin(),
                        unapproved->end());
  return unapproved->empty();
}

base::result<job_candidates>
job_queuer::read_candidates(const devices::job& subject, std::uint16_t shard,
                            const devices::job_cursor& cursor, job_step& step) {
  auto found = reader_.read(subject, shard, cursor, step.batch_size);
  if (found)
    if (const auto fitting = step.fit(found->open_jobs);
        fitting < found->names.size())
      found = reader_.read(subject, shard, cursor, fitting);
  // The shard would skip these devices too, but they must not use up the rate.
  if (found)
    if (const auto dropped = reader_.drop_queued(subject, found->names);
        !dropped)
      return dropped.error();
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
