#include "actors/feed/held_acks.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

bool held_acks::must_wait(client_ref who, const notes& awaited) {
  const auto client = shard::connection_number(who);
  if (awaited.empty())
    return !clients_.empty() && clients_.contains(client);
  clients_.insert(client);
  return true;
}

bool held_acks::hold(client_ref who, const publish_acked& what) {
  if (!must_wait(who, next_))
    return false;
  held_.push_back({who, what, std::exchange(next_, {})});
  return true;
}

std::vector<held_acks::held_ack> held_acks::confirm(const delivery_note& note) {
  assert(note.is_done);
  const auto is_done = [&](const delivery_note& awaited) {
    return awaited.index <= note.index
           && (note.node == awaited.node
               || note.node == delivery_note::all_nodes);
  };
  std::vector<held_ack> released;
  clients_.clear();
  for (auto& ack : std::exchange(held_, {})) {
    auto& left = ack.awaited;
    left.erase(std::remove_if(left.begin(), left.end(), is_done), left.end());
    auto& to = must_wait(ack.who, left) ? held_ : released;
    to.push_back(std::move(ack));
  }
  return released;
}

} // namespace troupe::actors
