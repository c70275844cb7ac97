#pragma once
// The moments at which a hook server can be called.

#include <cstddef>
#include <cstdint>

namespace troupe::auth::hooks {

enum class hook_point : std::uint8_t {
  client_connect,
  client_connack,
  client_connected,
  client_disconnected,
  client_authenticate,
  client_authorize,
  client_subscribe,
  client_unsubscribe,
  session_created,
  session_subscribed,
  session_unsubscribed,
  session_resumed,
  session_discarded,
  session_takenover,
  session_terminated,
  // These four have topic filters.
  message_publish,
  message_delivered,
  message_acked,
  message_dropped,
};
inline constexpr std::size_t hook_point_count = 19;

constexpr std::size_t index_of(hook_point point) noexcept {
  return static_cast<std::size_t>(point);
}

/// A bit for each point.
using hook_points = std::uint32_t;
constexpr hook_points mask_of(hook_point point) noexcept {
  return 1U << index_of(point);
}

/// Whether a client waits for the answer. All other calls are notifications.
constexpr bool is_decision(hook_point point) noexcept {
  return point == hook_point::client_authenticate
         || point == hook_point::client_authorize
         || point == hook_point::message_publish;
}

} // namespace troupe::auth::hooks
