#include "actors/routing/member_choice.hpp"

#include "actors/clients/session.hpp"
#include "actors/routing/reactor.hpp"
#include "protocol/hash.hpp"

#include <algorithm>

namespace troupe::actors {

std::size_t choose_member(reactor& on, shared_group& group,
                          const group_members& members,
                          const message_ptr& message, session* publisher) {
  auto& random = on.random();
  const auto size = members.size();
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
    return message->publisher() % size;
  case share_strategy::hash_topic:
    return on.dials().topic_keys.hash_of(message->topic()) % size;
  case share_strategy::sticky:
    if (publisher != nullptr) {
      auto& favourite = publisher->group_cursor(group).favourite;
      const auto at =
        std::find_if(members.begin(), members.end(),
                     [&](const group_member& x) { return x.who == favourite; });
      if (at != members.end())
        return static_cast<std::size_t>(at - members.begin());
      // A reconnect or a way through the shard leads to the same member.
      const auto chosen = message->publisher() % size;
      favourite = members[chosen].who;
      return chosen;
    }
    return message->publisher() % size;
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
