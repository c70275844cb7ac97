#include "actors/shards/connack_barrier.hpp"

#include <utility>

namespace troupe::actors {

namespace {

/// A connection keeps its slot until its claim is answered.
std::uint64_t slot_key(client_ref who) noexcept {
  return std::uint64_t{who.reactor} << 32U | who.slot;
}

} // namespace

void connack_barrier::add(std::uint64_t client, shard::cursor place) {
  auto& queue = forwards_[place.shard];
  if (!queue.empty() && place.sequence <= queue.back().sequence)
    return;
  queue.push_back({place.sequence, client});
  ++open_[client];
}

void connack_barrier::hold(std::uint64_t client, client_ref who,
                           claim_granted_ptr grant) {
  grants_[client].push_back({who, std::move(grant)});
  clients_[slot_key(who)] = client;
}

bool connack_barrier::holds_grant(client_ref who) const {
  return clients_.contains(slot_key(who));
}

bool connack_barrier::hold_eviction(client_ref who, eviction what) {
  const auto client = clients_.find(slot_key(who));
  if (client == clients_.end())
    return false;
  for (auto& held : grants_.at(client->second))
    if (held.who == who) {
      held.evicted = what;
      return true;
    }
  return false;
}

std::vector<connack_barrier::held_grant> connack_barrier::release(
  const std::function<bool(shard::cursor)>& is_committed) {
  std::vector<held_grant> released;
  for (auto& [target, queue] : forwards_)
    while (!queue.empty() && is_committed({target, queue.front().sequence})) {
      const auto client = queue.front().client;
      queue.pop_front();
      if (--open_.at(client) != 0)
        continue;
      open_.erase(client);
      if (auto waiting = grants_.extract(client))
        for (auto& held : waiting.mapped()) {
          clients_.erase(slot_key(held.who));
          released.push_back(std::move(held));
        }
    }
  return released;
}

} // namespace troupe::actors
