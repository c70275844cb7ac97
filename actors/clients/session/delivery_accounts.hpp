#pragma once
// What a session tells its reactor and its groups about a copy.

#include "actors/clients/client_reactor.hpp"
#include "actors/observation/waiting_messages.hpp"
#include "protocol/client_session.hpp"

namespace troupe::actors {

/// The message begins to wait for a client of this reactor.
inline void entered_queue(client_reactor& on, const protocol::message& x) {
  count_waiting(on.numbers(), x, 1);
}
inline void left_queue(client_reactor& on,
                       const protocol::message& x) noexcept {
  count_waiting(on.numbers(), x, -1);
}

/// Remembers a finished delivery if it took long.
inline void note_if_slow(client_reactor& on, const std::string& client_id,
                         const protocol::message& what) {
  const auto took = on.message_now() - what.received_at();
  if (!what.is_live() || !on.slow_subs().is_slow(took))
    return;
  count(on.numbers().slow_deliveries);
  on.slow_subs().note(client_id, what.topic(), took, on.now());
}

/// Tells the shard of a durable group that it need not keep a message any more.
inline void done_for_group(client_reactor& on, const shared_group& group,
                           protocol::shard_position position) {
  if (position)
    on.outboxes().to_shard(position.shard, shard::group_done_command{
                                             group.share_name,
                                             std::string{group.filter->text()},
                                             position.sequence});
}

inline void done_for_group(client_reactor& on, const protocol::outbound& x) {
  if (x.group != nullptr)
    done_for_group(on, *static_cast<const shared_group*>(x.group), x.position);
}

} // namespace troupe::actors
