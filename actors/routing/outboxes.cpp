#include "actors/routing/outboxes.hpp"

#include "actors/routing/routing_reactor.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <utility>

namespace troupe::actors {

outboxes::outboxes(routing_shared& node, std::size_t index, metrics& numbers)
  : node_(node),
    numbers_(numbers),
    index_(static_cast<std::uint16_t>(index)),
    batches_(node.options.actors.reactors),
    commands_(node.options.actors.shards) {}

void outboxes::connect_reactors() {
  dispatchers_.reserve(node_.reactors.size());
  for (const auto& x : node_.reactors)
    dispatchers_.push_back(x->dispatcher_handle);
}

batch& outboxes::for_reactor(std::size_t to) {
  auto& box = batches_[to];
  if (!box) {
    box = std::make_shared<batch>();
    ++filled_;
    box->from = index_;
  }
  return *box;
}

command_batch& outboxes::for_shard(std::uint16_t shard) {
  auto& box = commands_[shard];
  if (!box) {
    box = std::make_shared<command_batch>();
    box->from = index_;
    box->is_for_only_shard = commands_.size() == 1;
    shards_to_send_.push_back(shard);
  }
  return *box;
}

void outboxes::to_shard(std::uint16_t shard, shard::command&& what) {
  for_shard(shard).commands.push_back(std::move(what));
}

void outboxes::send_deliveries() {
  if (std::exchange(filled_, 0) == 0)
    return;
  const std::lock_guard guard(sending_);
  for (std::size_t r = 0; r < batches_.size(); ++r)
    if (auto& box = batches_[r]) {
      // Many filters may match a message: that is as much work as many
      // messages.
      box->credit = static_cast<std::uint32_t>(
        std::max(box->items.size(), box->nodes.size()));
      sent_in_turn_ += box->items.size();
      node_.credits.between(index_, r).use(box->credit);
      count(numbers_.batches_sent);
      count(numbers_.batch_items_sent, std::uint64_t{box->items.size()});
      caf::anon_send(dispatchers_[r], std::exchange(box, nullptr));
    }
}

void outboxes::send() {
  // Deliveries leave before commands: what a publisher sent directly is in its
  // receivers' mailboxes before a shard sees what it sent afterwards.
  send_deliveries();
  for (const auto shard : shards_to_send_) {
    auto& box = commands_[shard];
    sent_in_turn_ += box->commands.size();
    node_.credits.to_shards(index_).use(
      static_cast<std::uint32_t>(box->commands.size()));
    caf::anon_send(node_.shards[shard], std::exchange(box, nullptr));
  }
  shards_to_send_.clear();
}

bool outboxes::check_credit(std::size_t limit) {
  bool exhausted = node_.credits.to_shards(index_).is_exhausted(limit);
  for (std::size_t r = 0; r < batches_.size() && !exhausted; ++r)
    exhausted = node_.credits.between(index_, r).is_exhausted(limit);
  if (exhausted && !stalled_)
    count(numbers_.credit_stalls);
  stalled_ = exhausted;
  return !exhausted;
}

} // namespace troupe::actors
