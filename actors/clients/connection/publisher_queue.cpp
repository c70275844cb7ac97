#include "actors/clients/connection/publisher_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void publisher_queue::add(std::uint64_t tenant, request what) {
  const auto [at, is_new] = tenants_.try_emplace(tenant);
  auto& queue = at->second;
  if (is_new) {
    // No earlier request has ended later, so all clients begin as equals.
    queue.time = static_cast<double>(served_) + savings_max;
    turns_.emplace(std::max(time_, next_turns_[tenant]), tenant);
  }
  // With the same savings, a flood would stay level with the rare publishers.
  const auto savings = std::max(savings_max - what.backlog, 0.0);
  what.served_until =
    std::max(what.served_until, queue.time - savings) + what.bytes;
  what.rivals = static_cast<std::uint32_t>(queue.waiting.size());
  queue.waiting.push(what);
  ++size_;
}

publisher_queue::request publisher_queue::take() {
  auto turn = turns_.extract(turns_.begin());
  const auto at = tenants_.find(turn.mapped());
  auto& queue = at->second;
  auto next = queue.waiting.top();
  // Rivals that were served first would have shared these bytes too.
  const auto sharing = std::max<std::size_t>(queue.waiting.size(), next.rivals);
  queue.time += next.bytes / static_cast<double>(sharing);
  queue.waiting.pop();
  --size_;
  served_ += next.bytes;
  time_ = turn.key();
  turn.key() += next.bytes;
  if (queue.waiting.empty()) {
    next_turns_[at->first] = turn.key();
    tenants_.erase(at);
  } else {
    turns_.insert(std::move(turn));
  }
  return next;
}

} // namespace troupe::actors
