// How the shards of a cluster hold commands back to save log entries.

#include "actors/shards/shard_actor.hpp"

#include <caf/all.hpp>

#include <algorithm>

namespace troupe::actors {

namespace {

/// An entry with this many commands gains little from more.
constexpr std::size_t paced_commands_max = 256;

} // namespace

bool shard_actor::holds_back() {
  const auto& node = here().shared();
  if (node.stopping.load(std::memory_order_relaxed))
    return false;
  // Gathered commands use credit, and a reactor without credit stops reading.
  const auto credit_share = here().dials().credit / (2 * here().dials().shards);
  const auto batch_max = std::min(paced_commands_max, credit_share);
  proposal_waiters waiters{.will = barrier_.has_wills()};
  auto urgency = urgency_of(gathered_, waiters, batch_max);
  if (urgency == proposal_urgency::deferrable
      && state_->has_claim_against(node.options.life)) {
    waiters.claim = true;
    urgency = urgency_of(gathered_, waiters, batch_max);
  }
  return !here().pacer().may_propose(shard_, urgency, here().now());
}

void shard_actor::propose_held_commands() {
  if (!ended())
    propose();
}

void reactor::propose_due_entries() {
  const bool stopping = shared_.stopping.load(std::memory_order_relaxed);
  for (const auto due : pacer_.take_due(stopping ? shard::never : now()))
    shared_.shard_actors[due]->propose_held_commands();
  pacer_.end_round();
  set_turn_deadline(pacer_.next_deadline());
}

} // namespace troupe::actors
