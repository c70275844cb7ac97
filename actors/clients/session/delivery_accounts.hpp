#pragma once
// What a session tells its reactor and its groups about a copy.

#include "actors/routing/reactor.hpp"
#include "protocol/client_session.hpp"

namespace troupe::actors {

/// The message begins to wait for a client of this reactor.
inline void entered_queue(reactor& on, const protocol::message& x) {
  count(on.numbers().queued_bytes,
        static_cast<std::int64_t>(on.shared().waiting.added(x)));
}
inline void left_queue(reactor& on, const protocol::message& x) noexcept {
  count(on.numbers().queued_bytes,
        -static_cast<std::int64_t>(on.shared().waiting.removed(x)));
}

/// Tells the shard of a durable group that it need not keep `x` any more.
inline void done_for_group(reactor& on, const protocol::outbound& x) {
  if (x.group == nullptr || !x.position)
    return;
  const auto& group = *static_cast<const shared_group*>(x.group);
  on.outboxes().to_shard(x.position.shard,
                         shard::group_done_command{
                           group.share_name, std::string{group.filter->text()},
                           x.position.sequence});
}

} // namespace troupe::actors
