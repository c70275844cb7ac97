// How a client waits for this node's replica of a shard; see `read_barrier`.

#include "actors/shards/shard_actor.hpp"

#include <caf/all.hpp>

namespace troupe::actors {

void reactor::after_catch_up(std::uint16_t shard, std::function<void()> then) {
  // The answer takes the path of deliveries, so it follows the earlier ones.
  const auto who = questions_.add(
    clients_.whose(), [this, run = std::move(then)](client_event&) {
      post(run); // the shard may be in the middle of applying entries
      return false;
    });
  auto* const actor = shared_.shard_actors[shard];
  actor->here().post([actor, who] { actor->catch_up(who); });
}

void shard_actor::catch_up(client_ref who) {
  readers_.add(who);
  serve_readers();
}

void shard_actor::serve_readers() {
  if (ended())
    return;
  if (const auto index = readers_.index();
      index && !replaced_ && applying_ == nullptr
      && (committed_.empty() || committed_.front().first > *index))
    for (const auto& who : readers_.release())
      here().router().to_client(who, subscription_committed{});
  // Without a majority this repeats, and the node's lease ends its clients.
  if (readers_.begin_request())
    log_->read_index([this](std::optional<shard::log_index> index) {
      readers_.answered(index);
      serve_readers();
    });
}

} // namespace troupe::actors
