#pragma once
// Chooses a node for a message of a group that its queue does not lease.

#include "shard/state/filter_state.hpp"
#include "shard/state/node_incarnations.hpp"
#include "shard/state/shard_context.hpp"

#include <algorithm>

namespace troupe::shard {

template <class Members>
auto find_life(Members& all, node_life life) {
  return std::find_if(all.begin(), all.end(),
                      [&](const auto& x) { return x.life == life; });
}

inline bool any_node(const group_nodes_row::members_of& /*node*/) {
  return true;
}

/// The node whose turn it is among those for which `has_room` is true, or
/// `node_life::alone`. A hashing strategy has only one candidate.
/// @param from  the publisher's node, unless the message has waited.
template <class F>
node_life choose_node(const shard_context& context,
                      const node_incarnations& nodes, const group_nodes& of,
                      const protocol::message& x, std::uint64_t turn,
                      node_life from, F&& has_room) {
  const auto is_fast = [&](const group_nodes_row::members_of& y) {
    return has_room(y) && !nodes.is_slow(y.life);
  };
  // The hashing strategies promise to keep a publisher or topic on one member.
  const bool hashes = is_hashed(of.choice);
  const bool avoids_slow =
    !hashes && std::any_of(of.members.begin(), of.members.end(), is_fast);
  const auto may = [&](const group_nodes_row::members_of& y) {
    return avoids_slow ? is_fast(y) : hashes || has_room(y);
  };
  std::uint64_t members = 0;
  for (const auto& y : of.members)
    members += may(y) ? y.count : 0;
  if (members == 0)
    return node_life::alone;
  if (of.choice == share_choice::local)
    if (const auto at = find_life(of.members, from);
        at != of.members.end() && may(*at))
      return at->life;
  if (of.choice == share_choice::publisher)
    turn = x.publisher();
  else if (of.choice == share_choice::topic)
    turn = context.options.topic_keys.hash_of(x.topic());
  auto left = turn % members;
  for (const auto& y : of.members) {
    if (!may(y))
      continue;
    if (left < y.count)
      return has_room(y) ? y.life : node_life::alone;
    left -= y.count;
  }
  return node_life::alone;
}

} // namespace troupe::shard
