#include "actors/operations/shard_barrier.hpp"

#include "actors/operations/operations.hpp"
#include "actors/shards/reactor_calls.hpp"

#include <algorithm>

namespace troupe::actors {

/// The answer to a read of retained messages follows everything that was
/// proposed or committed before it in the feed.
void send_barrier(routing_reactor& on, std::uint16_t shard, client_ref who) {
  on.outboxes().to_shard(shard,
                         shard::retained_read{"$barrier", who, 0, {}, 1});
}

void when_shard_is_current(node& of, std::string_view topic,
                           std::function<void()> then) {
  auto& on = *of.shared().reactors.front();
  on.post([&on, name = std::string{topic}, then = std::move(then)] {
    const auto passed = [then](client_event&) {
      then();
      return false;
    };
    send_barrier(on, on.shard_of_topic(name), on.questions().add(passed));
  });
}

bool propose_and_wait(shared_state& node, std::vector<shard_proposal> proposals,
                      const wait_limit& limit) {
  std::vector<shard_request> requests;
  requests.reserve(proposals.size());
  for (auto& one : proposals)
    requests.push_back(
      {one.from, [index = one.shard, commands = std::move(one.commands)](
                   routing_reactor& on, client_ref who) mutable {
         for (auto& command : commands)
           on.outboxes().to_shard(index, std::move(command));
         send_barrier(on, index, who);
       }});
  return std::ranges::all_of(
    send_requests(node, std::move(requests), limit),
    [](const auto& answer) { return answer.has_value(); });
}

bool apply_and_wait(node& of, commands_by_shard commands) {
  std::vector<shard_proposal> proposals;
  proposals.reserve(commands.size());
  for (auto& of_shard : commands)
    proposals.push_back({0, of_shard.first, std::move(of_shard.second)});
  return !of.shared().cut_off.load()
         && propose_and_wait(of.shared(), std::move(proposals),
                             wait_limit::or_shutdown(operations::patience));
}

} // namespace troupe::actors
