#pragma once
// The one place that chooses between a group's two kinds of assignment.

#include "shard/groups/group_dispatch.hpp"
#include "shard/groups/legacy_assignment.hpp"

namespace troupe::shard {

/// Only a cluster's group from before `features::group_queues` has no queue.
class chosen_assignment {
public:
  template <class... Parts>
  explicit chosen_assignment(Parts&... parts)
    : queue_(parts...),
      legacy_(parts...) {}

  group_assignment* operator->() {
    return queue_.applies() ? static_cast<group_assignment*>(&queue_)
                            : &legacy_;
  }

private:
  group_dispatch queue_;
  legacy_assignment legacy_;
};

} // namespace troupe::shard
