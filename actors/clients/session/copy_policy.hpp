#pragma once
// Decides whether a session takes the copy of a message that arrives.

#include "actors/clients/session/send_table.hpp"
#include "actors/routing/subscriber_list.hpp"

#include <cstdint>

namespace troupe::actors {

/// @param upgrades  `mqtt.upgrade_qos`
constexpr protocol::qos delivery_qos(protocol::qos published,
                                     packed_options options,
                                     bool upgrades) noexcept {
  const auto granted = static_cast<protocol::qos>(options & 3U);
  return granted <= published || upgrades ? granted : published;
}

/// Whether a shard that has logged the message stores it for this subscription
/// of a durable session.
constexpr bool is_stored_for(protocol::qos published,
                             packed_options options) noexcept {
  return (published != protocol::qos::at_most_once && (options & 3U) != 0)
         || (options & keeps_qos0_option) != 0;
}

/// The defaults are no obstacle.
struct copy_facts {
  protocol::qos qos = protocol::qos::at_most_once; ///< see `delivery_qos`
  bool is_local = false; ///< No Local excludes the client's own message.
  /// It is due to a durable subscription but was not logged, so it precedes the
  /// subscription, or its leader is deposed. A repetition may be stored.
  bool is_unlogged = false;
  bool owes_unlogged = false; ///< A subscription at QoS 0 relies on this copy.
  /// No shard stores it, and the session's previous node may have sent it.
  bool may_be_repeated = false;
  bool has_cursor = false; ///< The session can read it from its shard later.
  bool is_full = false;    ///< of the queue
  bool is_behind = false;  ///< with the backlog of any shard
  bool may_stage = false;  ///< It is the next one that the merger would fetch.
};

enum class copy_fate : std::uint8_t {
  take,           ///< The `session_sender` decides when it is sent.
  stage,          ///< It waits in the `backlog_merger` for older messages.
  leave_to_shard, ///< The session reads it from there later.
  ignore,         ///< It is not owed, so nothing counts it.
  drop_local,
};

struct copy_decision {
  copy_fate fate;
  protocol::qos qos;
};

[[gnu::always_inline]] constexpr copy_decision
decide_copy(const copy_facts& facts) noexcept {
  const auto qos = facts.is_unlogged ? protocol::qos::at_most_once : facts.qos;
  const bool is_qos0 = qos == protocol::qos::at_most_once;
  if (facts.is_local)
    return {copy_fate::drop_local, qos};
  if ((facts.is_unlogged && !facts.owes_unlogged)
      || (is_qos0 && facts.may_be_repeated))
    return {copy_fate::ignore, qos};
  // A stored copy is never dropped, and overtakes the backlog of no shard.
  if (facts.has_cursor && (facts.is_full || facts.is_behind)
      && reasons_that_hold(copy_kind::fresh, qos)
           .contains(send_reason::backlog))
    return {facts.may_stage ? copy_fate::stage : copy_fate::leave_to_shard,
            qos};
  return {copy_fate::take, qos};
}

} // namespace troupe::actors
