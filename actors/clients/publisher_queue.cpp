#include "actors/clients/publisher_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void publisher_queue::add(std::uint64_t tenant, request what) {
  const auto [at, is_new] = tenants_.try_emplace(tenant);
  auto& queue = at->second;
  if (is_new) {
    queue.time = served_;
    turns_.emplace(time_, tenant);
  }
  what.served_until = std::clamp(what.served_until, queue.time, served_);
  queue.waiting.push(what);
  ++size_;
}

publisher_queue::request publisher_queue::take() {
  auto turn = turns_.extract(turns_.begin());
  const auto at = tenants_.find(turn.mapped());
  auto& queue = at->second;
  auto next = queue.waiting.top();
  queue.waiting.pop();
  --size_;
  queue.time = next.served_until;
  next.served_until += next.bytes;
  served_ += next.bytes;
  time_ = turn.key();
  if (queue.waiting.empty()) {
    tenants_.erase(at);
  } else {
    turn.key() += next.bytes;
    turns_.insert(std::move(turn));
  }
  return next;
}

} // namespace troupe::actors
