#pragma once
// Applies publications, within the limits that the log sets.

#include "shard/groups/group_delivery.hpp"
#include "shard/state/inbound_table.hpp"
#include "shard/state/retained_store.hpp"
#include "shard/streams/stream_store.hpp"

#include <vector>

namespace troupe::shard {

/// For how many more messages some commands may need room, at most.
struct room_needed {
  std::uint64_t retained = 0;
  std::uint64_t delayed = 0;
  bool limited = false; ///< a `limits_command` has to come before them
  bool stores = false;  ///< messages that filters are held for
};

/// Gives each message its sequence, and passes it to the parts that keep it.
/// Owns the `$delayed` messages and `shard_context::limits`.
class publish_handler {
public:
  publish_handler(shard_context& context, filter_table& filters,
                  backlog_store& backlog, group_delivery& groups,
                  retained_store& retained, inbound_table& inbound,
                  stream_store& streams)
    : context_(context),
      filters_(filters),
      backlog_(backlog),
      groups_(groups),
      retained_(retained),
      inbound_(inbound),
      streams_(streams) {}

  void on(publish_command& x, time_point now);
  /// Like `on`, but returns the acknowledgement. `quota_exceeded` is the only
  /// refusal.
  protocol::reason_code accept(publish_command& x, time_point now);
  void on(remove_delayed_command& x, time_point now);
  void on(limits_command& x, time_point now);
  /// Publishes a message that cannot be refused.
  /// @returns whether it matched a subscription.
  bool publish_now(const message_ptr& message, time_point now,
                   bool is_exempt = false);
  /// Publishes a `$delayed` message whose timer is due.
  void publish_delayed(const timer_row& due, time_point now);
  void forget_limits();

  // See the functions of the same name in `shard_state_machine`.
  bool may_store(std::string_view topic) {
    return filters_.may_match(topic) || streams_.matches(topic);
  }
  void log_what_is_held(std::vector<command>& next, bool keeps_qos0);
  room_needed room_for(const std::vector<command>& next) const;

  /// Whether a stream keeps the message that is being routed.
  bool is_streamed() const noexcept { return is_streamed_; }

  /// Wants the rows that publishing `x` needs.
  void want(const protocol::message& x, row_wants& to);
  /// Whether a message that is not exempt is published without the filter.
  bool skips(const filter_state& x) const;

private:
  bool is_full(const filter_state& x) const;
  /// Whether the filter has room for a QoS 0 message, which cannot be refused.
  /// If not, the loss is counted.
  bool takes_qos0(const filter_state& filter, const protocol::message& message);
  /// Whether the quotas of the message's durable subscribers refuse it.
  bool exceeds_receiver_share(const protocol::message& x);
  /// Whether the message would be retained on a topic that has no such message.
  bool adds_retained(const protocol::message& x) const;
  /// Whether the tenant of the message's topic has no room to store it.
  bool exceeds_tenant_share(const publish_command& x);
  /// Takes the room that retaining the message needs. False: there is none.
  bool take_retained_room(const message_ptr& message, bool is_exempt);
  protocol::reason_code refuse(const publish_command& x, no_room why);
  protocol::reason_code seed(const message_ptr& message, time_point now);
  protocol::reason_code delay(const publish_command& x, time_point now);
  bool store_and_route(const message_ptr& message, bool retains, bool is_exempt,
                       time_point now);
  bool publish_unlogged(const message_ptr& message);

  shard_context& context_;
  tenant_ledger tenants_{context_};
  filter_table& filters_;
  backlog_store& backlog_;
  group_delivery& groups_;
  retained_store& retained_;
  inbound_table& inbound_;
  stream_store& streams_;
  bool is_streamed_ = false;
};

} // namespace troupe::shard
