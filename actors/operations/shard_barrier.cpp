#include "actors/operations/shard_barrier.hpp"

#include "actors/operations/operations.hpp"

#include <future>

namespace troupe::actors {

namespace {

/// The answer to a read of retained messages follows everything that was
/// proposed or committed before it in the feed.
void propose_then(node& of, std::uint16_t index,
                  std::vector<shard::command> commands,
                  std::function<void()> then) {
  auto& on = *of.shared().reactors.front();
  on.post([&on, index, commands = std::move(commands),
           then = std::move(then)]() mutable {
    for (auto& command : commands)
      on.outboxes().to_shard(index, std::move(command));
    shard::retained_read barrier;
    barrier.filter = "$barrier";
    barrier.limit = 1;
    barrier.who =
      on.questions().add(on.clients().whose(), [then](client_event&) {
        then();
        return false;
      });
    on.outboxes().to_shard(index, std::move(barrier));
  });
}

} // namespace

void when_shard_is_current(node& of, std::string_view topic,
                           std::function<void()> then) {
  propose_then(of, of.shared().shard_of_topic(topic), {}, std::move(then));
}

bool apply_and_wait(node& of, commands_by_shard commands) {
  if (of.shared().cut_off.load())
    return false;
  std::vector<std::future<void>> applied;
  applied.reserve(commands.size());
  while (!commands.empty()) {
    auto of_shard = commands.extract(commands.begin());
    const auto done = std::make_shared<std::promise<void>>();
    applied.push_back(done->get_future());
    propose_then(of, of_shard.key(), std::move(of_shard.mapped()),
                 [done] { done->set_value(); });
  }
  const auto until = std::chrono::steady_clock::now() + operations::patience;
  // In steps, since the node may be about to stop.
  for (const auto& one : applied)
    while (one.wait_for(std::chrono::milliseconds{100})
           != std::future_status::ready)
      if (std::chrono::steady_clock::now() >= until
          || of.shared().no_more_questions.load())
        return false;
  return true;
}

} // namespace troupe::actors
