#include "actors/clients/groups/group_exits.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/session/subscription_handler.hpp"
#include "actors/clients/session/subscriptions.hpp"
#include "protocol/hash.hpp"

#include <utility>

namespace troupe::actors {

void leave_groups(const session_view& member, bool is_ejected) {
  auto& on = member.on;
  // Else its shard knows when the session ends.
  if (!member.is_durable && !on.shared().clustered())
    member.filters.for_each_exclusive([&](std::string_view filter) {
      on.shared().exclusive.release(filter, protocol::hash64(member.client_id));
    });
  member.filters.leave_all(on, member.self, [&](const shared_group& group) {
    // First: then what is given back goes to a node that has members.
    tell_shards_of(on, member.self, group, false, nullptr, is_ejected);
  });
}

void hand_groups_over(const session_view& member,
                      protocol::client_session& delivery, bool ends) {
  using protocol::qos;
  using in_flight = protocol::client_session::in_flight;
  if (!member.filters.has_groups())
    return;
  // QoS 1 of a group goes to another member; QoS 2 stays with this session
  // until it ends [MQTT-4.8.2-4, -5]. A durable member that is the only one
  // keeps what it has.
  const auto another = [](const shared_group& of) {
    return !of.members.load(std::memory_order_acquire)->empty();
  };
  const auto give_away = [&](protocol::outbound& x) {
    if (x.group == nullptr
        || (x.qos == qos::at_most_once && !x.position
            && x.message->qos() == qos::at_most_once))
      return false;
    auto* group = static_cast<shared_group*>(x.group);
    if (!x.position && !another(*group) && (!ends || !group->is_stored()))
      return false;
    count(member.on.numbers().handed_over);
    member.on.router().redeliver(x.message, x.position, *group, member.self);
    return true;
  };
  delivery.for_each_in_flight([&](in_flight& x) {
    if (x.what.qos != qos::exactly_once && give_away(x.what))
      x.now = in_flight::state::settled;
  });
  delivery.for_each_queued([&](protocol::outbound& x) {
    // What was not sent yet is free to go elsewhere, QoS 2 included.
    if (give_away(x))
      x.message.reset();
  });
}

void report_group_failure(client_reactor& on, protocol::outbound& x) {
  x.search = {};
  if (!x.position)
    return;
  const auto& group = *static_cast<const shared_group*>(x.group);
  on.outboxes().to_shard(x.position.shard,
                         shard::group_failure_command{
                           group.share_name, std::string{group.filter->text()},
                           x.position.sequence});
}

void bind_to_member(const session_view& member,
                    protocol::client_session::in_flight& x) {
  const auto& group = *static_cast<const shared_group*>(x.what.group);
  const auto position = std::exchange(x.what.position, {});
  member.on.outboxes().to_shard(
    position.shard, shard::group_done_command{
                      group.share_name, std::string{group.filter->text()},
                      position.sequence, member.self, x.packet_identifier});
}

} // namespace troupe::actors
