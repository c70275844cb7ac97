#include "actors/clients/session/held_messages.hpp"

#include <cassert>
#include <utility>

namespace troupe::actors {

void held_messages::note_added(const protocol::outbound& x) {
  bytes_ += x.message->memory();
  if (x.position && x.message->retain())
    retained_.emplace(x.position.shard, x.position.sequence);
  if (!is_ordered(x))
    return;
  ++ordered_.messages;
  ordered_.bytes += x.message->memory();
}

protocol::outbound held_messages::take(protocol::outbound& x) noexcept {
  bytes_ -= x.message->memory();
  if (x.position && x.message->retain())
    retained_.erase({x.position.shard, x.position.sequence});
  if (is_ordered(x)) {
    assert(ordered_.messages != 0);
    --ordered_.messages;
    ordered_.bytes -= x.message->memory();
  }
  return std::move(x);
}

void held_messages::push(protocol::outbound&& x) {
  if (const auto at = x.position) {
    if (lowest_.size() <= at.shard)
      lowest_.resize(at.shard + 1U, UINT64_MAX);
    lowest_[at.shard] = std::min(lowest_[at.shard], at.sequence);
  }
  note_added(messages_.emplace_back(std::move(x)));
}

protocol::outbound held_messages::take_first() {
  assert(!all().empty());
  auto taken = take(messages_[first_++]);
  if (first_ > messages_.size() / 2)
    messages_.erase(messages_.begin(),
                    messages_.begin()
                      + static_cast<std::ptrdiff_t>(std::exchange(first_, 0)));
  return taken;
}

held_messages::amount held_messages::excess() const noexcept {
  if (all().empty())
    return {};
  const auto count = all().size() - 1;
  const auto size = bytes_ - all().back().message->memory();
  return {count - std::min(count, excused_.messages),
          size - std::min(size, excused_.bytes)};
}

std::optional<protocol::outbound> held_messages::give_way(bool drops_any) {
  const auto may_be_dropped = [](const protocol::outbound& x) {
    return x.qos == protocol::qos::at_most_once && !x.is_stored;
  };
  if (all().empty())
    return std::nullopt;
  if (may_be_dropped(all().front()))
    return take_first();
  if (may_be_dropped(all().back())) {
    auto taken = take(messages_.back());
    messages_.pop_back();
    return taken;
  }
  return drops_any ? std::optional{take_first()} : std::nullopt;
}

bool held_messages::may_have_older(protocol::shard_position position,
                                   bool was_split) const noexcept {
  const auto has_in = [&](std::size_t shard) {
    return shard < lowest_.size() && lowest_[shard] < position.sequence;
  };
  return has_in(position.shard) || (was_split && has_in(0));
}

const protocol::message*
held_messages::put_behind_older(protocol::shard_position position,
                                protocol::outbound& retained, bool was_split) {
  const auto topic = retained.message->topic();
  const auto is_older = [&](const protocol::outbound& x) {
    return x.position
           && (x.position.shard == position.shard
               || (was_split && x.position.shard == 0))
           && x.position.sequence < position.sequence
           && x.message->topic() == topic;
  };
  const auto end = messages_.rend() - static_cast<std::ptrdiff_t>(first_);
  const auto last = std::find_if(messages_.rbegin(), end, is_older);
  if (last == end)
    return nullptr;
  const auto& added = *messages_.insert(last.base(), std::move(retained));
  note_added(added);
  return added.message.get();
}

} // namespace troupe::actors
