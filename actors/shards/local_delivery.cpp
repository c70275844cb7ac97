#include "actors/shards/local_delivery.hpp"

#include "actors/clients/groups/group_lines.hpp"

namespace troupe::actors {

void acknowledge_publish(reactor& on, client_ref publisher,
                         publish_acked what) {
  auto& numbers = on.numbers();
  if (what.reason == protocol::reason_code::success)
    count(numbers.accepted_routed);
  else if (what.reason != protocol::reason_code::packet_identifier_not_found)
    count(static_cast<unsigned>(what.reason) >= 0x80
            ? numbers.accepted_refused
            : numbers.accepted_unrouted);
  on.router().to_client(publisher, what);
}

void deliver_to_group(reactor& on, std::uint16_t shard,
                      const std::string& share_name, const std::string& filter,
                      const message_ptr& message, shard_position position,
                      std::uint32_t failures, const shard::lease_terms& terms) {
  if (terms.recall != 0)
    return on.groups().recall(shard, share_name, filter, terms);
  if (position) {
    on.groups().deliver(share_name, filter, message, position, failures, terms);
    return;
  }
  if (auto* group = on.shared().index.find_group(share_name, filter);
      group != nullptr
      && on.router().route_to_group(message, *group, nullptr, failures != 0,
                                    terms.member))
    return;
  // Its last live member just went: the shard hears of it later.
  if (message->qos() == protocol::qos::at_most_once) {
    count(on.numbers().routed);
    count_drop(on.numbers(), protocol::drop_reason::session_ended);
    return;
  }
  on.outboxes().to_shard(
    shard, shard::group_return_command{share_name, filter, message, 0});
}

void answer_metadata_put(reactor& on, std::uint32_t token, bool done,
                         std::uint64_t revision) {
  using outcome = record_board::outcome;
  on.shared().records.put_applied(
    token, {done ? outcome::done : outcome::other_revision, revision});
}

} // namespace troupe::actors
