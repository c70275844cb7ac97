#pragma once
// The strategies of shared subscriptions.

#include "actors/routing/batch.hpp"

#include <cstddef>

namespace troupe::actors {

class reactor;
class session;

/// The index in `members` of the member that gets `message`, according to
/// `mqtt.shared_subscription_strategy`.
/// @param members    must not be empty.
/// @param publisher  has the group cursors to use; may be null.
std::size_t choose_member(reactor& on, shared_group& group,
                          const group_members& members,
                          const message_ptr& message, session* publisher);

} // namespace troupe::actors
