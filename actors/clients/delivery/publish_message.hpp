#pragma once
// The one way in for the messages of clients, HTTP, rules and the node itself.

#include "actors/clients/client_reactor.hpp"
#include "actors/rules/rule_taps.hpp"
#include "devices/topics.hpp"
#include "protocol/publish_rules.hpp"

#include <cstdint>
#include <string_view>
#include <utility>

namespace troupe::actors {

/// The facts about a message that decide its way.
struct publication {
  std::string_view topic; ///< with its mountpoint, and without `$delayed/`
  protocol::qos qos = protocol::qos::at_most_once;
  bool retain = false;
  bool dup = false;
  bool is_request = false; ///< A shadow or job request goes to its device.
  std::uint32_t delay_seconds = 0;
};

/// The facts about a publisher that decide the way of its message.
struct publisher_facts {
  session* client = nullptr; ///< has the cursors for shared groups
  /// The node's own messages are neither refused nor counted.
  bool is_node = false;
  bool retainer_enable = true;
  bool is_durable = false;
  bool is_behind_others = false; ///< It has earlier messages in the shard.
  bool is_exempt = false;        ///< from quotas and a full disk
  bool needs_log = false;
  /// The fencing token of a source or rule in a cluster; may be null.
  const shard::leader_term* writer = nullptr;
};

inline std::uint16_t shard_for(const client_reactor& on,
                               const publication& what) {
  return what.is_request ? on.shard_of(devices::parse_topic(what.topic).device)
                         : on.shard_of_topic(what.topic);
}

/// With its calls inlined, the surroundings stay in registers.
[[gnu::always_inline]] inline void decide_way(protocol::publish_answer& answer,
                                              const client_reactor& on,
                                              const publication& what,
                                              const publisher_facts& from,
                                              const match_result& to) {
  const auto& node = on.shared();
  protocol::publish_surroundings at;
  // Without the retainer, it still replaces an older retained message.
  at.retains =
    what.retain
    && (from.retainer_enable
        || node.retained_in_shard[on.shard_of_topic(what.topic)].load() > 0);
  at.durable_filter = to.durable;
  at.durable_group = to.durable_group;
  at.disk_full =
    node.disk_full.load(std::memory_order_relaxed) && !from.is_node;
  at.clustered = node.clustered();
  at.stored_by_rule = to.ruled && on.rules().store_qos0(to);
  at.may_keep_qos0 = to.durable && on.keeps_qos0();
  at.durable_publisher = from.is_durable;
  at.behind_others = from.is_behind_others;
  at.is_exempt = from.is_exempt;
  // Only the log can fence a message, but a full disk must not stop QoS 0.
  const bool is_fenced =
    from.writer != nullptr
    && (what.qos != protocol::qos::at_most_once || !at.disk_full);
  // Every replica computes the answers to a request.
  at.logs_everything = from.needs_log || what.is_request || is_fenced;
  protocol::publish_packet packet;
  packet.qos = what.qos;
  packet.dup = what.dup;
  answer.delay_seconds = what.delay_seconds;
  protocol::choose_way(answer, packet, at);
}

/// Routes a message, proposes it to its shard, or refuses it.
/// @param to  the match of its topic.
/// @param make  `message_ptr(const publish_answer&, std::uint16_t shard)` makes
/// the message unless it is refused. On the direct path, the shard is
/// `shard_position::none` and the message may borrow its bytes.
/// @param address  `void(publish_command&, const publish_answer&, shard)` says
/// who waits for a proposal. Commands that it sends precede the proposal.
/// @returns the way, and unless that is `shard` the acknowledgement's reason.
template <class Make, class Address>
[[gnu::always_inline]] inline protocol::publish_answer
publish_message(client_reactor& on, const publication& what,
                const publisher_facts& from, const match_result& to,
                const Make& make, const Address& address) {
  using way = protocol::publish_answer::way;
  auto& numbers = on.numbers();
  protocol::publish_answer answer;
  decide_way(answer, on, what, from, to);
  if (answer.what == way::direct) {
    message_ptr message = make(answer, shard_position::none);
    if (to.ruled)
      on.router().tell_rules(message, to);
    const bool somebody =
      on.router().route(std::move(message), {}, to, from.client);
    if (!somebody)
      answer.reason = protocol::reason_code::no_matching_subscribers;
    if (!from.is_node)
      count(somebody ? numbers.accepted_routed : numbers.accepted_unrouted);
  } else if (answer.what == way::shard) {
    const auto shard = shard_for(on, what);
    if (what.delay_seconds != 0)
      count(numbers.messages_delayed);
    shard::publish_command command;
    command.message = make(answer, shard);
    command.delay_seconds = what.delay_seconds;
    command.logged = answer.logged;
    command.is_exempt = answer.is_exempt;
    if (answer.logged && from.writer != nullptr)
      command.writer = *from.writer;
    address(command, answer, shard);
    on.outboxes().to_shard(shard, std::move(command));
  }
  return answer;
}

} // namespace troupe::actors
