#pragma once
// What rules can hear of, beside messages.

#include <cstddef>
#include <cstdint>

namespace troupe::actors {

enum class rule_event : std::uint8_t {
  message_delivered,
  message_acked,
  message_dropped,
  delivery_dropped,
  client_connected,
  client_disconnected,
  client_connack,
  client_ping,
  authentication,
  authorization,
  session_subscribed,
  session_unsubscribed,
  alarm_activated,
  alarm_deactivated,
  validation_failed,
  // Shards store these themselves. They are in the order of `device_event`.
  device_online,
  device_offline,
  device_missing,
  device_changed,
  receipt_finished,
  audit_recorded,
  // No wildcard in a rule's FROM matches these.
  client_subscribe,
  client_unsubscribe,
  session_terminated,
};
inline constexpr std::size_t rule_event_count = 24;

/// A bit for each event.
using rule_events = std::uint32_t;
constexpr rule_events bit_of(rule_event x) noexcept {
  return 1U << static_cast<unsigned>(x);
}

/// EMQX has these only as hooks.
inline constexpr rule_events web_hook_events =
  bit_of(rule_event::client_subscribe) | bit_of(rule_event::client_unsubscribe)
  | bit_of(rule_event::session_terminated);

} // namespace troupe::actors
