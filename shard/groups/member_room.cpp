#include "shard/groups/member_room.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

/// One more message is tried after so many were finished.
constexpr std::size_t room_probe_interval = 16;
/// After so many without a return, the room doubles with each round.
constexpr std::size_t room_doubles_after = 256;
/// With this much unused room, the members have caught up.
constexpr std::size_t ample_room = 1'024;
constexpr std::size_t room_for_a_read = 32;

template <class Limits>
auto find_limit(Limits& all, node_life node) {
  return std::find_if(all.begin(), all.end(),
                      [node](const auto& x) { return x.node == node; });
}

} // namespace

std::size_t member_room::of(node_life node) const noexcept {
  const auto at = find_limit(limits_, node);
  return at == limits_.end() ? unlimited : at->room;
}

bool member_room::is_worth_filling(node_life node,
                                   std::size_t leased) const noexcept {
  return of(node) >= std::clamp<std::size_t>(leased / 8, 1, room_for_a_read);
}

void member_room::note_full(node_life node) {
  if (const auto at = find_limit(limits_, node); at != limits_.end())
    at->room = at->finished = 0;
  else
    limits_.push_back({node});
}

void member_room::note_finished(node_life node) {
  const auto at = find_limit(limits_, node);
  if (at == limits_.end())
    return;
  at->is_active = true;
  const bool grows = ++at->finished % room_probe_interval == 0
                     || at->finished > room_doubles_after;
  at->room += grows ? 2 : 1;
  if (at->room >= ample_room)
    limits_.erase(at);
}

void member_room::note_given(node_life node) noexcept {
  if (const auto at = find_limit(limits_, node);
      at != limits_.end() && at->room != 0)
    --at->room;
}

void member_room::restrict_to(node_life node, std::size_t most) {
  if (const auto at = find_limit(limits_, node); at != limits_.end())
    at->room = std::min(at->room, most);
  else
    limits_.push_back({node, most});
}

void member_room::forget(node_life node) {
  std::erase_if(limits_, [node](const limit& x) { return x.node == node; });
}

void member_room::retry() {
  std::erase_if(limits_, [](const limit& x) { return !x.is_active; });
  for (auto& x : limits_) {
    x.is_active = false;
    x.room = std::max(x.room, room_for_a_read);
  }
}

} // namespace troupe::shard
