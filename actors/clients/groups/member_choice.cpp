#include "actors/clients/groups/member_choice.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/session/session.hpp"
#include "protocol/hash.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::actors {

shard::share_choice choice_of(share_strategy strategy) noexcept {
  switch (strategy) {
  case share_strategy::local:
    return shard::share_choice::local;
  case share_strategy::sticky:
  case share_strategy::hash_clientid:
    return shard::share_choice::publisher;
  case share_strategy::hash_topic:
    return shard::share_choice::topic;
  case share_strategy::random:
  case share_strategy::round_robin:
  case share_strategy::round_robin_per_group:
    break;
  }
  return shard::share_choice::turn;
}

std::size_t find_connection(const group_members& members,
                            std::uint64_t number) {
  const auto at =
    std::find_if(members.begin(), members.end(), [&](const group_member& x) {
      return connection_number(x.who) == number;
    });
  return static_cast<std::size_t>(at - members.begin());
}

const group_member& find_least_loaded(const group_members& members,
                                      std::size_t first, protocol::qos level) {
  if (const auto* next = find_member(members, first, &member_load::keeps_up))
    return *next;
  return *std::ranges::min_element(members, {}, [level](const group_member& x) {
    return std::tuple{!x.load->would_keep(level), x.load->is_stalled(),
                      !x.load->has_room_for_unstored(), x.load->queued()};
  });
}

std::size_t choose_member(client_reactor& on, shared_group& group,
                          const group_members& members,
                          const message_ptr& message, session* publisher) {
  auto& random = on.random();
  const auto size = members.size();
  // A single node's queue gives the stored messages to the same member.
  const auto by_hash = [size](std::uint64_t hash) -> std::size_t {
    return (shard::group_slot_of(hash) - 1U) % size;
  };
  switch (on.mqtt().shared_subscription_strategy) {
  case share_strategy::random:
    return random() % size;
  case share_strategy::local: {
    const auto is_here = [&](const group_member& x) {
      return x.who.reactor == on.index();
    };
    const auto here = std::count_if(members.begin(), members.end(), is_here);
    if (here == 0)
      return random() % size;
    auto at = std::find_if(members.begin(), members.end(), is_here);
    for (auto left = random() % static_cast<std::size_t>(here); left != 0;
         --left)
      at = std::find_if(std::next(at), members.end(), is_here);
    return static_cast<std::size_t>(at - members.begin());
  }
  case share_strategy::round_robin_per_group:
    return group.turn.fetch_add(1, std::memory_order_relaxed) % size;
  case share_strategy::hash_clientid:
    return by_hash(message->publisher());
  case share_strategy::hash_topic:
    return by_hash(on.dials().topic_keys.hash_of(message->topic()));
  case share_strategy::sticky:
    if (publisher != nullptr) {
      auto& favourite = publisher->group_cursor(group).favourite;
      const auto at =
        std::find_if(members.begin(), members.end(),
                     [&](const group_member& x) { return x.who == favourite; });
      if (at != members.end())
        return static_cast<std::size_t>(at - members.begin());
      // A reconnect or a way through the shard leads to the same member.
      const auto chosen = by_hash(message->publisher());
      favourite = members[chosen].who;
      return chosen;
    }
    return by_hash(message->publisher());
  case share_strategy::round_robin:
    if (publisher != nullptr) {
      auto& cursor = publisher->group_cursor(group);
      if (!cursor.started) { // publishers start at different members
        cursor.started = true;
        cursor.next = static_cast<std::uint32_t>(random());
      }
      return cursor.next++ % size;
    }
    return random() % size;
  }
  return 0;
}

} // namespace troupe::actors
