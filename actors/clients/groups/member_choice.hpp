#pragma once
// The strategies of shared subscriptions.

#include "actors/options/mqtt_options.hpp"
#include "actors/routing/batch.hpp"

#include <cstddef>
#include <functional>
#include <span>

namespace troupe::actors {

class client_reactor;
class session;

/// The index in `members` of the member that gets `message`, according to
/// `mqtt.shared_subscription_strategy`.
/// @param members    must not be empty.
/// @param publisher  has the group cursors to use; may be null.
std::size_t choose_member(client_reactor& on, shared_group& group,
                          const group_members& members,
                          const message_ptr& message, session* publisher);

/// The index of the member with this `connection_number`, or the list's size.
std::size_t find_connection(const group_members& members, std::uint64_t number);
/// The next member from `first` on that keeps up, or else the one with the
/// shortest queue. A stalled member comes last, unless the others would drop a
/// message of this QoS.
const group_member& find_least_loaded(const group_members& members,
                                      std::size_t first, protocol::qos level);
/// How shards choose. On a node, the strategy chooses among its members.
shard::share_choice choice_of(share_strategy strategy) noexcept;

/// Whether a message waits for its member instead of going to another one.
constexpr bool keeps_member(share_strategy strategy) noexcept {
  return strategy == share_strategy::hash_topic
         || strategy == share_strategy::hash_clientid
         || strategy == share_strategy::sticky;
}

/// The next member from `first` on whose load satisfies `has_room`, or null.
template <class F>
const group_member* find_member(std::span<const group_member> members,
                                std::size_t first, F has_room) {
  for (auto left = members.size(); left != 0; --left, ++first) {
    if (first >= members.size())
      first = 0;
    if (std::invoke(has_room, *members[first].load))
      return &members[first];
  }
  return nullptr;
}

} // namespace troupe::actors
