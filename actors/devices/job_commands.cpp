#include "actors/devices/job_commands.hpp"

#include "actors/devices/device_shared.hpp"
#include "base/parallel_loop.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::actors {

namespace {

/// A step has at most about so many commands, whatever the number of shards.
/// After it, the job looks at its progress, and other jobs have their turn.
constexpr std::size_t job_step_commands_max = 16;

/// @returns whether all commands have succeeded.
bool apply_job_commands(const device_store& store,
                        std::vector<job_command>& commands) {
  std::vector<shard_change> changes;
  changes.reserve(commands.size());
  for (auto& command : commands)
    changes.push_back(std::move(command.change));
  auto replies = store.apply_all(std::move(changes));
  for (std::size_t i = 0; i < commands.size(); ++i)
    commands[i].reply = std::move(replies[i]);
  return std::all_of(commands.begin(), commands.end(), [](const auto& one) {
    return job_step{}.is_applied(*one.reply);
  });
}

} // namespace

std::vector<job_command>
apply_in_rounds(const device_shared& node, const device_store& store,
                const devices::job& subject,
                const std::function<std::vector<job_command>()>& read_round) {
  const auto key = devices::job_record_key(subject.id);
  const auto is_current = [&] {
    return subject.revision == 0 // It is deleted, and has no record.
           || std::ranges::contains(node.records.revisions(key),
                                    std::pair{key, subject.revision});
  };
  std::vector<job_command> all;
  const auto keep = [&all](std::vector<job_command>&& some) {
    std::move(some.begin(), some.end(), std::back_inserter(all));
  };
  auto round = read_round();
  for (auto left = job_step_commands_max / store.shard_count();
       !round.empty() && left > 1; --left) {
    bool is_applied = false;
    std::vector<job_command> next;
    base::for_each_in_parallel(2, 2, [&](std::size_t task) {
      if (task == 0)
        is_applied = apply_job_commands(store, round);
      else
        next = read_round();
      return true;
    });
    keep(std::exchange(round, std::move(next)));
    if (!is_applied || !is_current()) {
      keep(std::move(round));
      return all;
    }
  }
  if (!round.empty())
    apply_job_commands(store, round);
  keep(std::move(round));
  return all;
}

} // namespace troupe::actors
