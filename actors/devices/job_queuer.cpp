#include "actors/devices/job_queuer.hpp"

#include "actors/devices/device_shared.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::actors {

job_queuer::job_queuer(device_shared& node, const device_store& store)
  : node_(node),
    store_(store),
    reader_(node, store),
    rate_(base::token_rate{}, node.options.world.now()) {}

job_queuer::obstacles job_queuer::queue(const devices::job& subject,
                                        const std::vector<job_in_shard>& shards,
                                        std::uint64_t room, job_step& step) {
  obstacles met;
  auto unfinished = shards;
  const auto commands = apply_in_rounds(node_, store_, subject, [&] {
    return read_round(subject, unfinished, room, met, step);
  });
  for (const auto& one : commands)
    if (one.reply && step.is_applied(*one.reply) && one.moves_cursor)
      step.has_more = true;
  if (std::all_of(shards.begin(), shards.end(), [&](const job_in_shard& one) {
        return devices::job_cursor::parse(one.second.cursor).stage
               > subject.stage;
      }))
    reader_.clear();
  return met;
}

std::vector<job_command>
job_queuer::read_round(const devices::job& subject,
                       std::vector<job_in_shard>& shards, std::uint64_t& room,
                       obstacles& met, job_step& step) {
  std::vector<job_command> commands;
  for (auto& [shard, progress] : std::exchange(shards, {})) {
    const auto cursor = devices::job_cursor::parse(progress.cursor);
    const auto allowed = allowance(subject);
    if (cursor.stage > subject.stage
        || (allowed == 0 && waiting_.contains(shard)))
      continue;
    auto found = read_candidates(subject, shard, cursor, step);
    if (!step.check(found)
        || !check_roster(subject, cursor.stage, found->names, met, step))
      continue;
    met.lacks_room = found->names.size() > room;
    if (met.lacks_room) {
      shards.clear();
      break;
    }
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
    auto next_cursor = takes_all ? found->next.text() : progress.cursor;
    commands.push_back({{shard, devices::change{devices::queue_executions{
                                  .job = subject.id,
                                  .stage = cursor.stage,
                                  .expected_cursor = progress.cursor,
                                  .next_cursor = next_cursor,
                                  .names = std::move(found->names),
                                  .sets_desired = subject.sets_desired}}},
                        takes_all});
    progress.cursor = std::move(next_cursor);
    if (takes_all)
      shards.emplace_back(shard, std::move(progress));
  }
  return commands;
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
